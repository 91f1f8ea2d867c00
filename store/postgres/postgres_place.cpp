#include "store/postgres/postgres_place.hpp"

#include <libpq-fe.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>

#include "base/text/classic_locale.hpp"

namespace troupe::store {

namespace {

/// Empty if libpq does not take the text.
std::map<std::string, std::string> connection_values(const std::string& text) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options{
      PQconninfoParse(text.c_str(), nullptr), PQconninfoFree};
  std::map<std::string, std::string> values;
  for (const auto* each = options.get(); each != nullptr && each->keyword != nullptr; ++each) {
    values[each->keyword] = each->val == nullptr ? "" : each->val;
  }
  return values;
}

bool mentions_password(std::string text) {
  std::ranges::transform(text, text.begin(), base::ascii_lower);
  std::erase(text, ' ');
  return std::ranges::any_of(std::initializer_list<const char*>{"password=", "passwd=", "pwd="},
                             [&text](const char* key) { return text.find(key) != text.npos; });
}

/// After a wrong separator, libpq takes a password for a part of another value, which it and the
/// server repeat in their errors.
bool has_stray_password(const std::map<std::string, std::string>& values) {
  return std::ranges::any_of(values, [](const auto& each) {
    return !each.first.ends_with("password") && each.first != "options" &&
           mentions_password(each.second);
  });
}

/// The first parameter that libpq does not know. Empty if that word may be a part of a password.
std::string unknown_parameter(const std::string& url) {
  for (std::size_t at = url.find('?'); at != std::string::npos; at = url.find('&', at + 1)) {
    const std::string pair = url.substr(at + 1, url.find('&', at + 1) - at - 1);
    const std::string key = pair.substr(0, pair.find('='));
    if (url.find('@', at) != std::string::npos || mentions_password(pair) || key == pair ||
        !std::ranges::all_of(
            key, [](unsigned char c) { return base::is_ascii_letter(c) || c == '_'; })) {
      break;
    }
    if (connection_values("postgresql://?" + key + "=true").empty()) {
      return key;
    }
  }
  return {};
}

}  // namespace

base::Result<std::string> name_of(const PostgresPlace& place) {
  constexpr auto none = std::string::npos;
  auto values = connection_values(place.url);
  if (const std::string key = values.empty() ? unknown_parameter(place.url) : ""; !key.empty()) {
    return base::Error{base::Errc::invalid_argument,
                       "libpq does not take the URL of the database, with its parameter '" + key +
                           "'\n  why: libpq does not know it; it may be meant for another driver"
                           "\n  try: remove it"};
  }
  if (has_stray_password(values)) {
    return base::Error{base::Errc::invalid_argument,
                       "the URL of the database has its password in the wrong place"
                       "\n  why: the first parameter follows a '?', and each further one a '&'"
                       "\n  try: postgresql://USER@HOST/DATABASE?password=…, or set PGPASSWORD"};
  }
  // With a bare @ or / in a password, libpq takes parts of it for the host, port or database.
  if (values.empty() || values["port"].find_first_not_of("0123456789,") != none ||
      (!values["host"].starts_with('/') && values["host"].find('@', 1) != none) ||
      (values["dbname"].find('@') != none && place.url.find('/' + values["dbname"]) != none)) {
    return base::Error{base::Errc::invalid_argument,
                       "libpq does not take the URL of the database"
                       "\n  why: it has an unknown parameter, or a character that must be encoded"
                       "\n  try: postgresql://USER@HOST:PORT/DATABASE; within a password or name, "
                       "write %40 for @, %2F for / and %25 for %"};
  }
  const std::string& host = values["host"].empty() ? values["hostaddr"] : values["host"];
  const std::string& database = values["dbname"].empty() ? values["user"] : values["dbname"];
  return host + (values["port"].empty() ? "" : ":" + values["port"]) + "/" + database;
}

bool is_database_url(const std::string& text) {
  return text.starts_with("postgresql://") || text.starts_with("postgres://");
}

base::Result<void> check_store_text(const std::string& text) {
  if (is_database_url(text)) {
    const auto name = name_of({text});
    return name ? base::Result<void>{} : name.error();
  }
  // Earlier releases made a folder of any name, and its store must still open. A mistyped URL is
  // never taken for one, because the log would show its password.
  std::error_code ignored;
  const bool is_folder =
      text.find("://") == std::string::npos && std::filesystem::is_directory(text, ignored);
  if (!is_folder && text.find_first_of(":=@") < text.find('/')) {
    return base::Error{base::Errc::invalid_argument,
                       "the store looks like an address, but is no URL of PostgreSQL"
                       "\n  why: it has ':', '=' or '@' before its first '/'"
                       "\n  try: postgresql://USER@HOST/DATABASE; for a folder, put ./ before it"};
  }
  return {};
}

}  // namespace troupe::store
