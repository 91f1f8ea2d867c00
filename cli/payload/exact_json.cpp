#include "cli/payload/exact_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "base/wire/whole_floats.hpp"
#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

using WireKind = base::WireReader::Kind;

constexpr std::string_view bytes_tag = "$bytes";
constexpr std::string_view raw_tag = "$msgpack";
/// 2.0 may be read as an integer, because tools such as pandas write integers so.
constexpr std::string_view whole_float_end = ".00";

std::string tagged(std::string_view tag, base::ByteView bytes) {
  return fmt::format(R"({{"{}":"{}"}})", tag, to_base64(bytes));
}

/// Returns false, and adds nothing, unless the text is UTF-8.
bool add_string(std::string& json, std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::all_of(text.begin(), text.end(), is_plain)) {
    json.append(1, '"').append(text).append(1, '"');
    return true;
  }
  try {
    json += nlohmann::json(text).dump();
    return true;
  } catch (const nlohmann::json::type_error&) {
    return false;
  }
}

/// Writes each value as plain JSON if reading that gives the same bytes.
class ExactWriter {
 public:
  explicit ExactWriter(base::ByteView all)
      : all_(all), in_(all, nullptr, {exact_limits.depth_max - 2, exact_limits.elements_max}) {}

  std::optional<std::string> run() && {
    if (base::WireReader whole = in_; !whole.skip() || !whole.at_end()) {
      return std::nullopt;
    }
    add_value();
    return std::move(json_);
  }

 private:
  void add_value() {
    const base::WireReader before = in_;
    const std::size_t json_size = json_.size();
    const WireKind kind = in_.peek();
    if (!(kind == WireKind::array || kind == WireKind::map ? add_container(kind) : add_scalar())) {
      in_ = before;
      json_.resize(json_size);
      json_ += tagged(raw_tag, take_value(in_, all_));
    }
  }

  bool add_container(WireKind kind) {
    const bool is_map = kind == WireKind::map;
    const std::size_t remaining = in_.remaining_bytes();
    std::uint32_t count = 0;
    const bool is_entered = is_map ? in_.enter_map(count) : in_.enter_array(count);
    const std::size_t long_head_bytes = count <= UINT16_MAX ? 3 : 5;
    if (!is_entered || remaining - in_.remaining_bytes() != (count < 16 ? 1 : long_head_bytes)) {
      return false;
    }
    std::set<std::string_view> keys;
    json_ += is_map ? '{' : '[';
    for (std::uint32_t i = 0; i < count; ++i) {
      json_ += i == 0 ? "" : ",";
      if (is_map && !add_key(keys)) {
        return false;
      }
      add_value();
    }
    json_ += is_map ? '}' : ']';
    in_.leave();
    return count != 1 || !(keys.contains(bytes_tag) || keys.contains(raw_tag));
  }

  bool add_key(std::set<std::string_view>& keys) {
    std::string_view key;
    const bool is_added =
        base::WireReader{in_}.text(key) && keys.insert(key).second && add_scalar();
    json_ += ':';
    return is_added;
  }

  bool add_scalar() {
    const base::ByteView value = take_value(in_, all_);
    base::WireReader in{value};
    base::WireWriter again;
    std::string_view text;
    base::ByteView bytes;
    bool flag = false;
    if (in.peek() == WireKind::nil) {
      json_ += "null";
      again.nil();
    } else if (in.peek() == WireKind::boolean && in.boolean(flag)) {
      json_ += flag ? "true" : "false";
      again.boolean(flag);
    } else if (in.peek() == WireKind::binary && in.binary(bytes)) {
      json_ += exact_bytes(bytes);
      again.binary(bytes);
    } else if (in.peek() != WireKind::text) {
      add_number(value, again);
    } else if (in.text(text) && add_string(json_, text)) {
      again.text(text);
    }
    return base::as_text(again.written()) == base::as_text(value);
  }

  void add_number(base::ByteView value, base::WireWriter& again) {
    if (base::WireReader{value}.peek() == WireKind::floating) {
      add_float(value, again);
    } else if (std::int64_t small = 0;
               base::WireReader{value}.signed_integer(small, INT64_MIN, INT64_MAX)) {
      json_ += std::to_string(small);
      again.signed_integer(small);
    } else if (std::uint64_t large = 0;
               base::WireReader{value}.unsigned_integer(large, UINT64_MAX)) {
      json_ += std::to_string(large);
      again.unsigned_integer(large);
    }
  }

  void add_float(base::ByteView value, base::WireWriter& again) {
    if (double real = 0; base::WireReader{value}.floating(real) && std::isfinite(real)) {
      const base::Bytes shortest = base::without_whole_floats(base::to_wire(real));
      const bool is_whole = base::WireReader{shortest}.peek() == WireKind::integer;
      json_ +=
          is_whole ? fmt::format("{:.0f}{}", real, whole_float_end) : nlohmann::json(real).dump();
      base::detail::write_float64(again, real);
    }
  }

  const base::ByteView all_;
  base::WireReader in_;
  std::string json_;
};

/// Writes MessagePack for the parser's events. Returning false ends the parsing.
class ExactReader final : public nlohmann::json_sax<nlohmann::json> {
 public:
  bool null() override { return add(&base::WireWriter::nil); }
  bool boolean(bool value) override { return add(&base::WireWriter::boolean, value); }
  bool number_integer(number_integer_t value) override {
    return add(&base::WireWriter::signed_integer, value);
  }
  bool number_unsigned(number_unsigned_t value) override {
    return add(&base::WireWriter::unsigned_integer, value);
  }
  bool number_float(number_float_t value, const string_t& text) override {
    if (text.ends_with(whole_float_end)) {
      return add(&base::WireWriter::raw, base::to_wire_by_name(value));
    }
    if (std::abs(value) >= 0x1p53 && text.ends_with(".0")) {  // a double would round it
      if (const auto whole = from_exact_json(text.substr(0, text.size() - 2))) {
        return add(&base::WireWriter::raw, *whole);
      }
    }
    return text.find_first_not_of("-0123456789") == string_t::npos
               ? fail(text + " has more than 64 bits")
               : add(&base::WireWriter::floating, value);
  }
  bool string(string_t& value) override { return add(&base::WireWriter::text, value); }
  bool binary(binary_t& /*value*/) override { return fail("it is binary"); }
  bool key(string_t& name) override {
    return open_.back().keys.insert(name).second ? string(name)
                                                 : fail("\"" + name + "\" is given twice");
  }
  bool start_object(std::size_t /*size*/) override { return open(); }
  bool start_array(std::size_t /*size*/) override { return open(); }
  bool end_object() override { return close(WireKind::map); }
  bool end_array() override { return close(WireKind::array); }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& error) override {
    constexpr std::size_t shown_max = 160;
    const std::string text = error.what();
    const std::size_t reason = text.find(": ");
    return fail(fmt::format("no JSON at character {}: {}", position,
                            text.substr(reason == std::string::npos ? 0 : reason + 2, shown_max)));
  }

  base::Result<base::Bytes> take() && {
    if (!problem_.empty()) {
      return base::Error{base::Errc::malformed, problem_};
    }
    return std::move(open_.front().content);
  }

 private:
  struct Container {
    base::Bytes content;
    std::size_t count = 0;
    std::set<std::string> keys;
  };

  template <class Write, class... Values>
  bool add(Write write, const Values&... values) {
    base::WireWriter out;
    (out.*write)(values...);
    base::append(open_.back().content, out.written());
    ++open_.back().count;
    return true;
  }

  bool open() {
    open_.emplace_back();
    return open_.size() <= exact_limits.depth_max + 1 || fail("it is nested too deeply");
  }

  bool close(WireKind kind) {
    const Container done = std::move(open_.back());
    open_.pop_back();
    if (done.keys.size() == 1 &&
        (*done.keys.begin() == bytes_tag || *done.keys.begin() == raw_tag)) {
      return add_tagged(*done.keys.begin(), done.content);
    }
    if (kind == WireKind::map) {
      add(&base::WireWriter::map, done.keys.size());
    } else {
      add(&base::WireWriter::array, done.count);
    }
    base::append(open_.back().content, done.content);
    return true;
  }

  bool add_tagged(const std::string& tag, base::ByteView content) {
    base::WireReader in{content};
    std::string_view text;
    const auto bytes = in.skip() && in.text(text) ? from_base64(text) : std::nullopt;
    if (!bytes) {
      return fail(tag + " needs a text in base64");
    }
    if (tag == bytes_tag) {
      return add(&base::WireWriter::binary, *bytes);
    }
    base::WireReader value{*bytes, nullptr, exact_limits};
    return value.skip() && value.at_end() ? add(&base::WireWriter::raw, *bytes)
                                          : fail(tag + " needs one value of MessagePack");
  }

  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }

  std::vector<Container> open_{1};
  std::string problem_;
};

}  // namespace

std::optional<std::string> to_exact_json(base::ByteView value) {
  return ExactWriter{value}.run();
}

std::string exact_string(std::string_view text) {
  std::string json;
  return add_string(json, text) ? json : exact_bytes(base::as_bytes(text));
}

std::string exact_bytes(base::ByteView bytes) {
  return tagged(bytes_tag, bytes);
}

base::Result<base::Bytes> from_exact_json(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) {  // the parser would end there
    return base::Error{base::Errc::malformed, "no JSON in UTF-8: it has a zero byte"};
  }
  ExactReader reader;
  nlohmann::json::sax_parse(text, &reader);
  return std::move(reader).take();
}

base::ByteView take_value(base::WireReader& in, base::ByteView all) {
  const base::ByteView rest = all.last(in.remaining_bytes());
  return in.skip() ? rest.first(rest.size() - in.remaining_bytes()) : base::ByteView{};
}

base::ByteView find_field(base::ByteView map, std::string_view key) {
  base::WireReader in{map, nullptr, exact_limits};
  std::uint32_t count = 0;
  if (in.enter_map(count)) {
    for (std::string_view name; count > 0 && in.text(name); --count) {
      if (const base::ByteView value = take_value(in, map); name == key) {
        return value;
      }
    }
  }
  return {};
}

}  // namespace troupe::cli
