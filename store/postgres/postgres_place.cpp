#include "store/postgres/postgres_place.hpp"

#include <libpq-fe.h>

#include <filesystem>
#include <map>
#include <memory>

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

}  // namespace

base::Result<std::string> name_of(const PostgresPlace& place) {
  constexpr auto none = std::string::npos;
  auto values = connection_values(place.url);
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
