#include "store/sqlite/value_rows.hpp"

#include <utility>

#include "store/format/format.hpp"

namespace troupe::store {

ValueReference ValueReference::in(base::ByteView entry) {
  constexpr std::size_t number_bytes = sizeof(std::uint64_t);
  if (entry.size() <= 2 * number_bytes) {
    return {};
  }
  return {.id = base::get_fixed<std::uint64_t>(entry.data()),
          .checksum = base::get_fixed<std::uint64_t>(entry.subspan(number_bytes).data()),
          .file = std::string{base::as_text(entry.subspan(2 * number_bytes))}};
}

base::Bytes ValueReference::entry() const {
  base::Bytes bytes;
  base::put_fixed(bytes, id);
  base::put_fixed(bytes, checksum);
  base::append(bytes, base::as_bytes(file));
  return bytes;
}

ValueRows::ValueRows(SqliteConnection& connection, const std::string& path)
    : connection_(connection), file_(path.substr(path.rfind('/') + 1)) {}

void ValueRows::accept_rows() {
  if (!std::exchange(accepts_rows_, true)) {
    connection_.run("PRAGMA ignore_check_constraints=ON");
  }
}

ValueReference ValueRows::add(const std::string& name, const std::string& key,
                              base::ByteView value) {
  accept_rows();
  // Each row fails the check. The export of a release that knows no values runs quick_check, and so
  // refuses the file. It would otherwise write a backup with the references and without the bytes.
  connection_.run(
      "CREATE TABLE IF NOT EXISTS value(id INTEGER PRIMARY KEY, name TEXT NOT NULL,"
      " key BLOB NOT NULL, value BLOB NOT NULL, CONSTRAINT needs_a_later_export CHECK(id<0))");
  connection_.run("INSERT INTO value VALUES(NULL,?1,?2,?3)", name, base::as_bytes(key), value);
  return {.id = connection_.last_inserted_row(),
          .checksum = entry_checksum(name, key, value),
          .file = file_};
}

void ValueRows::remove(std::uint64_t id) {
  connection_.run("DELETE FROM value WHERE id=?1", id);
}

bool ValueRows::has_table() {
  return connection_.query("SELECT 1 FROM sqlite_master WHERE name='value'").next();
}

std::optional<base::Bytes> ValueRows::read(const std::string& name, const std::string& key,
                                           const ValueReference& reference) {
  if (!has_table()) {
    return std::nullopt;
  }
  auto rows = connection_.query("SELECT value FROM value WHERE id=?1", reference.id);
  if (!rows.next()) {
    return std::nullopt;
  }
  base::Bytes value = rows.bytes(0);
  return entry_checksum(name, key, value) == reference.checksum ? std::optional{std::move(value)}
                                                                : std::nullopt;
}

std::vector<ValueRows::Head> ValueRows::heads_after(std::uint64_t id, std::size_t count_max) {
  std::vector<Head> heads;
  if (!has_table()) {
    return heads;
  }
  // length() does not read the bytes.
  auto rows = connection_.query(
      "SELECT id, name, key, length(value) FROM value WHERE id>?1 ORDER BY id", id);
  while (heads.size() < count_max && rows.next()) {
    heads.push_back({rows.number(0), rows.text(1), rows.text(2), rows.number(3)});
  }
  return heads;
}

}  // namespace troupe::store
