#pragma once

namespace troupe::store {

// While any snapshot is open, the server keeps each version of a row, and whoever reads the row
// walks through all of them. So no row may be updated by each commit. These scripts replace two
// such tables by views, whose counters are the last rows of tables that only grow at their end.
// Nodes that know only the tables send the same statements, and so the format stays the same.

inline constexpr const char* make_log_append_only = R"sql(
DROP TABLE IF EXISTS troupe_log_head;
ALTER TABLE troupe_log RENAME TO troupe_log_head;
CREATE VIEW troupe_log AS SELECT log, greatest(last_number,
    (SELECT number FROM troupe_log_entry e WHERE e.log=h.log ORDER BY number DESC LIMIT 1))
  AS last_number FROM troupe_log_head h;
-- An update locks the log until its commit, and gives the number for the entry that follows it.
CREATE OR REPLACE FUNCTION troupe_log_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF TG_OP='INSERT' THEN
    INSERT INTO troupe_log_head VALUES(NEW.log, NEW.last_number) ON CONFLICT DO NOTHING;
  ELSE
    PERFORM FROM troupe_log_head WHERE log=OLD.log FOR UPDATE;
    SELECT last_number+1 INTO NEW.last_number FROM troupe_log WHERE log=OLD.log;
  END IF;
  RETURN CASE WHEN FOUND THEN NEW END;
END $$;
CREATE TRIGGER troupe_log_change INSTEAD OF INSERT OR UPDATE ON troupe_log
  FOR EACH ROW EXECUTE FUNCTION troupe_log_change();)sql";

inline constexpr const char* make_writer_append_only = R"sql(
DROP TABLE IF EXISTS troupe_request, troupe_writer_head;
ALTER TABLE troupe_writer RENAME TO troupe_writer_head;
CREATE TABLE troupe_request(writer BIGINT REFERENCES troupe_writer_head ON DELETE CASCADE,
  number BIGINT, removed BIGINT[] NOT NULL, PRIMARY KEY(writer, number));
INSERT INTO troupe_request SELECT id, request, removed FROM troupe_writer_head;
ALTER TABLE troupe_writer_head DROP request, DROP removed;
CREATE VIEW troupe_writer AS SELECT id,
  coalesce((SELECT number FROM troupe_request WHERE writer=id ORDER BY number DESC LIMIT 1), 0)
    AS request,
  coalesce((SELECT removed FROM troupe_request WHERE writer=id ORDER BY number DESC LIMIT 1), '{}')
    AS removed,
  used FROM troupe_writer_head;
-- Also for a request that has begun with the earlier functions, and has waited for this script.
CREATE OR REPLACE FUNCTION troupe_writer_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NEW.used<>OLD.used THEN
    UPDATE troupe_writer_head SET used=NEW.used WHERE id=OLD.id;
  END IF;
  IF NEW.request<>OLD.request OR NEW.removed<>OLD.removed THEN
    DELETE FROM troupe_request WHERE writer=OLD.id;
    INSERT INTO troupe_request VALUES(OLD.id, NEW.request, NEW.removed);
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER troupe_writer_change INSTEAD OF UPDATE ON troupe_writer
  FOR EACH ROW EXECUTE FUNCTION troupe_writer_change();)sql";

/// Whoever could use the two tables, such as the role of a backup, can use what replaces them.
inline constexpr const char* copy_grants_to_views = R"sql(
DECLARE
  command text;
BEGIN
  FOR command IN SELECT format('GRANT %s ON %s TO %s', privilege_type, heirs,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
    FROM (VALUES ('troupe_log_head', 'troupe_log'),
      ('troupe_writer_head', 'troupe_writer, troupe_request')) AS t(head, heirs)
    JOIN pg_class c ON c.oid=to_regclass(head),
    aclexplode(coalesce(relacl, acldefault('r', relowner)))
    WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
  LOOP
    EXECUTE command;
  END LOOP;
END;)sql";

}  // namespace troupe::store
