// A plugin of a release that wrote no PluginStamp.
namespace troupe::node {
class Kinds;
}

extern "C" __attribute__((visibility("default"))) void troupe_plugin_register(
    troupe::node::Kinds&) {
  __builtin_trap();
}
