#pragma once

namespace troupe::store {

/// The functions that change a store. Each is one request, so the server never waits for a node
/// between two steps. The server keeps their plans, also behind a pooler. Each statement
/// finds its rows by their keys or places, whatever the server believes about their number.
///
/// Stores keep these functions, and nodes of earlier releases call them. So a released one keeps
/// its arguments and its meaning.
inline constexpr const char* create_postgres_functions = R"sql(
CREATE OR REPLACE FUNCTION troupe_expect(wanted text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM troupe_store WHERE key='identity' AND value=wanted;
  IF NOT FOUND THEN
    RAISE 'the address no longer leads to the store %', wanted;
  END IF;
END $$;

-- Begins each change of states. ticket: the writer, this request, its last confirmed one, and 1
-- while it may repeat a removal. It always writes, so that the commit of a repeated request waits
-- for the standby too. Returns the writer's last removals.
CREATE OR REPLACE FUNCTION troupe_admit(ticket bigint[]) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
  last_used date;
  last troupe_request;
BEGIN
  SELECT used INTO last_used FROM troupe_writer_head WHERE id=ticket[1] FOR UPDATE;
  SELECT * INTO last FROM troupe_request WHERE writer=ticket[1] ORDER BY number DESC LIMIT 1;
  IF last_used IS NULL OR coalesce(last.number, 0)<ticket[3] THEN
    RAISE 'the database has lost commits' USING ERRCODE='TR001';
  ELSIF last.number>=ticket[2] THEN
    RAISE 'a later request of this node came first';
  END IF;
  IF last.number/256<>ticket[2]/256 THEN  -- the bound spares it the rows that are deleted
    DELETE FROM troupe_request WHERE writer=ticket[1] AND number>=last.number/256*256;
  END IF;
  INSERT INTO troupe_request
    VALUES(ticket[1], ticket[2], coalesce(CASE ticket[4] WHEN 1 THEN last.removed END, '{}'));
  IF last_used<current_date THEN
    UPDATE troupe_writer_head SET used=current_date WHERE id=ticket[1];
  END IF;
  RETURN coalesce(last.removed, '{}');
END $$;

-- The due time of a new row is StateStore::unsaved_due.
CREATE OR REPLACE FUNCTION troupe_state_open(ticket bigint[], names bytea[], epochs bigint[],
  slots bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM troupe_admit(ticket);
  INSERT INTO troupe_state AS s(name, epoch, slot, version, fields, due)
    SELECT *, 0, '', 9223372036854775806 FROM unnest(names, epochs, slots) ORDER BY 1
    ON CONFLICT(name) DO UPDATE SET epoch=excluded.epoch, erased=false,
      due=CASE s.version WHEN 0 THEN excluded.due ELSE s.due END
    WHERE s.epoch<excluded.epoch OR (s.epoch=excluded.epoch AND s.erased);
END $$;

-- removals: 0, or a number that stands for this removal of the state. owners: the position of each
-- entry's state. Returns the positions of the refused states. A body that is NULL keeps the stored
-- fields, and the server then leaves their bytes where they are.
CREATE OR REPLACE FUNCTION troupe_state_save(ticket bigint[], names bytea[], epochs bigint[],
  versions bigint[], bodies bytea[], packs bytea[], dues bigint[], sums bigint[], removals bigint[],
  owners bigint[], keys bytea[], contents bytea[], entry_sums bigint[])
  RETURNS SETOF bigint LANGUAGE plpgsql AS $$
DECLARE
  removed_before bigint[] := troupe_admit(ticket);
  removed_now bigint[];
  generations bigint[];
  numbers int[];
  their_generations bigint[];
  saved bigint;
  to_check int := cardinality(names);
BEGIN
  WITH changed AS (
    UPDATE troupe_state s SET version=a.version, fields=coalesce(a.body, s.fields), packed=a.pack,
      checksum=a.sum, due=nullif(a.due, 9223372036854775807)
    FROM (SELECT *, (SELECT ctid FROM troupe_state WHERE name BETWEEN u.name AND u.name
        ORDER BY name DESC LIMIT 1) AS place  -- backwards, where the newest version mostly is
      FROM unnest(names, epochs, versions, bodies, packs, dues, sums, removals) WITH ORDINALITY
      AS u(name, epoch, version, body, pack, due, sum, removal, number) WHERE removal=0 OFFSET 0) a
    WHERE s.ctid=a.place AND s.epoch=a.epoch AND NOT s.erased AND s.version<=a.version
    RETURNING a.number, s.generation)
  SELECT array_agg(number), array_agg(generation) INTO numbers, their_generations FROM changed;
  IF numbers=ARRAY(SELECT generate_series(1, cardinality(names))) THEN  -- all, and in order
    generations := their_generations;
    to_check := 0;
  ELSE
    FOR i IN 1..coalesce(cardinality(numbers), 0) LOOP
      generations[numbers[i]] := their_generations[i];
    END LOOP;
  END IF;
  FOR i IN 1..to_check LOOP
    CONTINUE WHEN generations[i] IS NOT NULL;
    IF removals[i]<>0 THEN
      DELETE FROM troupe_state
        WHERE name=names[i] AND epoch=epochs[i] AND NOT erased AND version<=versions[i]
        RETURNING generation INTO saved;
      IF FOUND THEN
        DELETE FROM troupe_entry WHERE name=names[i];
      END IF;
      IF saved IS NOT NULL OR removals[i]=ANY(removed_before) THEN
        removed_now := removed_now || removals[i];
        CONTINUE;
      END IF;
    END IF;
    RETURN NEXT i;
  END LOOP;
  IF removed_now IS NOT NULL THEN
    UPDATE troupe_request SET removed=ARRAY(SELECT DISTINCT unnest(removed || removed_now))
      WHERE writer=ticket[1] AND number=ticket[2];
  END IF;
  IF cardinality(keys)>0 THEN
    INSERT INTO troupe_entry(name, key, value, generation, checksum)
      SELECT names[o], k, v, generations[o], c
      FROM unnest(owners, keys, contents, entry_sums) AS e(o, k, v, c)
      WHERE generations[o] IS NOT NULL AND v<>''
      ON CONFLICT(name, key) DO UPDATE
      SET value=excluded.value, generation=excluded.generation, checksum=excluded.checksum;
    DELETE FROM troupe_entry WHERE ctid=ANY(ARRAY(
      SELECT (SELECT ctid FROM troupe_entry WHERE name=names[o] AND key=k)
      FROM unnest(owners, keys, contents) AS e(o, k, v) WHERE generations[o] IS NOT NULL AND v=''));
  END IF;
END $$;

-- Sets the fields of a state from outside, or erases it if the new version is 0. Such a request has
-- no epoch. So it counts only before its deadline, and if the row is as its sender has seen it.
CREATE OR REPLACE FUNCTION troupe_state_replace(ticket bigint[], actor bytea, seen text,
  deadline timestamptz, new_version bigint, body bytea, new_sum bigint, its_slot bigint)
  RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  present text;
BEGIN
  PERFORM troupe_admit(ticket);
  SELECT (epoch, generation, version)::text INTO present FROM troupe_state WHERE name=actor
    FOR UPDATE;
  IF clock_timestamp()>deadline THEN
    RAISE 'the request came too late, and has changed nothing';
  ELSIF coalesce(present, '')<>seen THEN
    RETURN false;
  ELSIF present IS NULL THEN
    INSERT INTO troupe_state(name, epoch, version, fields, erased, slot, checksum)
      VALUES(actor, 0, new_version, body, true, its_slot, new_sum) ON CONFLICT DO NOTHING;
  ELSIF new_version=0 THEN
    DELETE FROM troupe_entry WHERE name=actor;
    UPDATE troupe_state SET erased=true, generation=generation+1, version=0, fields='',
      packed='', due=NULL, checksum=0 WHERE name=actor;
  ELSE
    UPDATE troupe_state SET erased=true, version=new_version, fields=body, checksum=new_sum,
      due=CASE WHEN version>0 THEN due END WHERE name=actor;
  END IF;
  RETURN FOUND;
END $$)sql";

/// Only a troupe_state_save() whose text has this takes NULL for a body.
inline constexpr const char* sign_of_kept_fields = "coalesce(a.body, s.fields)";

}  // namespace troupe::store
