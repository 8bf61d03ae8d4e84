"""weir import: the slot, the first copy, and databases or logs that have lost their history."""
import collections
import os
import pathlib
import shutil
import signal
import subprocess
import urllib.request

from import_case import ImportCase, support


class Slot(ImportCase):
    def test_changes_of_other_tables_are_confirmed_and_a_stopped_server_does_not_wait(self):
        self.promote(self.own_server())
        address = f"127.78.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}:19460"
        process = self.follow("--http", address)
        end = self.sql("CREATE TABLE busy AS SELECT generate_series(1, 50000); SELECT pg_current_wal_lsn()")
        self.wait_while_running(process, lambda: self.sql(
            f"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots") == "t")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics") as page:
            self.assertRegex(page.read().decode(), r'weir_import_retained_bytes{import="shop"} \d')
        self.sql("INSERT INTO busy VALUES (0)")
        self.server.stop(signal.SIGINT)
        self.server.start()
        self.sql("DELETE FROM t WHERE id = 1")
        self.wait_for_rows(process)
        self.stop(process)

    def test_a_transaction_that_takes_longer_than_the_timeouts(self):
        process = self.follow("--timeout", "2s")
        self.wait_for_rows(process)
        process.send_signal(signal.SIGSTOP)
        self.sql("INSERT INTO t SELECT i, i FROM generate_series(6, 60000) i")
        support.wait_until(lambda: self.sql("SELECT count(*) FROM pg_stat_replication") == "0")
        process.send_signal(signal.SIGCONT)
        self.wait_while_running(process, lambda: "has resumed" in process.errors())
        self.stop(process)
        self.assert_imports()
        self.assertEqual(len(self.events()), 60000)

    def test_commits_do_not_wait_for_an_import_that_matches_the_synchronous_standbys(self):
        self.promote(self.own_server("synchronous_standby_names=*", "synchronous_commit=local"))
        process = self.follow()
        self.wait_while_running(process, lambda: "synchronous_standby_names matches" in self.findings())
        commits = ("SET synchronous_commit = on; CREATE TABLE IF NOT EXISTS busy (n int);"
                   + "INSERT INTO busy VALUES (1);" * 50 + "UPDATE t SET n = n + 1")
        subprocess.run(self.psql(), input=commits, text=True, check=True, timeout=support.TIMEOUT)
        self.own_server()
        process.send_signal(signal.SIGSTOP)
        support.wait_until(lambda: self.sql(
            "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'") == "walreceiver")
        self.sql(commits)
        self.assertEqual(self.sql("SELECT count(*) FROM pg_stat_replication"), "2")
        process.send_signal(signal.SIGCONT)
        self.wait_for_rows(process)

    def test_a_second_process_waits_and_takes_over(self):
        first = self.follow()
        second = self.start(*first.args)
        self.wait_while_running(second, lambda: "another process runs import shop" in second.errors())
        self.assertIn("is running; stop it first", self.run_import("--drop", code=1))
        first.kill()
        self.sql("UPDATE t SET n = 0")
        self.wait_for_rows(second)
        self.stop(second)
        self.assertIn("If another one does", self.run_import("--drop", connection="postgres", code=3))
        self.run_import("--drop")
        self.assertEqual(self.slots(), [])


class Copy(ImportCase):
    def session(self, statement, marker):
        """Runs a statement in a session that stays open, until the server shows `marker` for it."""
        session = self.enterContext(subprocess.Popen(self.psql(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                                     stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(session.kill)
        print(statement, file=session.stdin, flush=True)
        support.wait_until(lambda: self.sql(f"SELECT count(*) FROM pg_stat_activity WHERE {marker}") == "1")
        return session

    def test_an_interrupted_copy_resumes_at_its_cursor(self):
        self.add_table("wide", "id int PRIMARY KEY, body text")
        self.sql("INSERT INTO wide SELECT i, repeat('x', 2000) FROM generate_series(1, 30000) i")
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", "shop", "--follow"))
        self.wait_while_running(process, lambda: any(
            b'"cursor":["' in self.weir("consume", "shop.imported", code=0) for _ in self.slots()))
        process.kill()
        process.wait()
        self.run_import()
        keys = self.weir("consume", "shop.public.wide", "--isolation-level", "read_committed", "--print-key")
        self.assertEqual(collections.Counter(line.split(b"\t")[0] for line in keys.splitlines()),
                         {b'{"id":%d}' % i: 1 for i in range(1, 30001)})

    def test_a_locked_table_does_not_stop_the_others(self):
        self.run_import()
        self.add_table("u", "id int PRIMARY KEY")
        session = self.session("INSERT INTO u VALUES (1); BEGIN; LOCK u;", "state = 'idle in transaction'")
        process = self.follow()
        self.sql("DELETE FROM t WHERE id = 1")
        self.wait_for_rows(process)
        session.kill()
        self.wait_for_rows(process, "u")
        self.assertNotIn("paused", process.errors())

    def test_a_commit_that_is_streamed_before_it_is_visible_is_not_overwritten(self):
        self.promote(self.own_server("synchronous_standby_names=absent", "synchronous_commit=local"))
        self.run_import()
        self.sql("ALTER TABLE t ADD level int DEFAULT 7")
        self.session("SET synchronous_commit = on; UPDATE t SET n = 0 WHERE id = 1;", "wait_event = 'SyncRep'")
        process = self.follow()
        self.wait_while_running(process, lambda: any(op == "u" for _, op, _ in self.events()))
        self.sql("INSERT INTO t VALUES (6, 6)")
        self.wait_while_running(process, lambda: any(op == "c" for _, op, _ in self.events()))
        self.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        self.wait_for_rows(process)

    def test_a_transaction_from_before_the_table_was_published_is_awaited(self):
        self.run_import()
        self.sql("CREATE TABLE u (id int PRIMARY KEY); ALTER TABLE u REPLICA IDENTITY FULL; INSERT INTO u VALUES (1);"
                 "BEGIN; INSERT INTO u VALUES (2); PREPARE TRANSACTION 'early'; ALTER PUBLICATION weir ADD TABLE u")
        process = self.follow()
        self.sql("INSERT INTO t VALUES (6, 6)")
        self.wait_for_rows(process)
        copied_early = self.rows("u")
        self.sql("COMMIT PREPARED 'early'")
        self.assertEqual(copied_early, [])
        self.wait_for_rows(process, "u")


class Marks(ImportCase):
    """The import writes marks to the WAL: one when it starts, one before a copy, and one after each chunk."""

    MARK = "FUNCTION public.pg_logical_emit_message(bool, text, text)"

    def hold_marks(self):
        """Makes mark n wait for advisory lock n. The session `gate` holds the first three."""
        self.sql(f"""ALTER DATABASE shop SET search_path = public, pg_catalog;
            ALTER DATABASE shop SET test.marks = 0;
            CREATE {self.MARK} RETURNS pg_lsn LANGUAGE sql SET lock_timeout = 0 AS $$
              SELECT set_config('test.marks', (current_setting('test.marks')::int + 1)::text, false);
              SELECT pg_advisory_xact_lock(current_setting('test.marks')::int);
              SELECT pg_catalog.pg_logical_emit_message($1, $2, $3) $$;
            CREATE PROCEDURE await_waiter(kind text) LANGUAGE plpgsql AS 'BEGIN
              WHILE NOT EXISTS (SELECT FROM pg_locks WHERE locktype = kind AND NOT granted) LOOP
                PERFORM pg_sleep(0.005);
              END LOOP; END'""")
        self.gate = self.enterContext(subprocess.Popen(self.psql(), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                       text=True))
        self.addCleanup(self.gate.kill)
        self.in_gate(f"SET statement_timeout = '{support.TIMEOUT}s'; SELECT pg_advisory_lock(generate_series(1, 3))")

    def in_gate(self, statement):
        print(f"{statement}; SELECT 'done';", file=self.gate.stdin, flush=True)
        self.assertIn("done\n", self.gate.stdout, statement)

    def await_mark(self):
        self.in_gate("CALL await_waiter('advisory')")

    def pass_mark(self, number):
        """Returns when the mark is committed."""
        self.await_mark()
        self.in_gate(f"SELECT pg_advisory_unlock({number}); SELECT pg_advisory_lock({number})")

    def start_import(self, *options, connection="shop"):
        """Returns when the mark before the copy waits. The copy then no longer waits for open transactions."""
        self.hold_marks()
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", connection, *options))
        self.pass_mark(1)
        self.await_mark()
        return process

    def finish_import(self, process):
        self.in_gate("SELECT pg_advisory_unlock_all()")
        self.assertEqual(process.wait(support.TIMEOUT), 0, process.errors())

    def test_no_ddl_comes_between_a_chunk_and_its_mark(self):
        process = self.start_import()
        self.pass_mark(2)
        self.await_mark()
        ddl = self.start(*self.psql(), "-c", "ALTER TABLE t ADD m int; UPDATE t SET m = 1")
        support.wait_until(lambda: ddl.poll() is not None or self.sql(
            "SELECT count(*) FROM pg_locks WHERE relation = 't'::regclass AND NOT granted") == "1")
        self.finish_import(process)
        self.assertEqual(ddl.wait(support.TIMEOUT), 0, ddl.errors())
        self.assert_imports()
        self.assertCountEqual([op for _, op, _ in self.events()], "ru" * 5)

    def test_a_chunk_is_read_again_if_a_policy_came_between_its_snapshot_and_its_lock(self):
        self.sql("CREATE ROLE reader LOGIN REPLICATION PASSWORD 'reader'; GRANT SELECT ON t TO reader;"
                 "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY everything ON t USING (true)")
        # On releases before May 2025, the copy would wait for the policy's transaction and not for its lock.
        self.sql("""CREATE FUNCTION public.current_setting(text) RETURNS text LANGUAGE sql
            RETURN CASE $1 WHEN 'server_version_num' THEN '180000' ELSE pg_catalog.current_setting($1) END""")
        process = self.start_import(connection="dbname=shop user=reader password=reader")
        self.in_gate("BEGIN; CREATE POLICY few ON t AS RESTRICTIVE USING (id > 3)")
        self.pass_mark(2)
        self.in_gate("CALL await_waiter('relation'); COMMIT")
        self.await_mark()
        self.sql("ALTER ROLE reader BYPASSRLS")  # so the catalog gives no reason to refuse the table
        self.finish_import(process)
        self.assertEqual(self.rows(), self.source_rows())

    def test_a_copied_insert_is_not_repeated_after_a_crash_of_the_server(self):
        self.promote(self.own_server())
        self.sql("ALTER TABLE t DROP CONSTRAINT t_pkey")
        process = self.start_import("--follow")
        # The copy has an insert that follows the last imported transaction, because no later mark arrives.
        process.send_signal(signal.SIGSTOP)
        self.pass_mark(2)
        self.sql(f"CREATE OR REPLACE {self.MARK} RETURNS pg_lsn RETURN NULL::pg_lsn; INSERT INTO t VALUES (6, 6)")
        process.send_signal(signal.SIGCONT)
        self.wait_while_running(process, self.events)
        # A new table in the position shows that the catalog was compared after the stream had passed the copy.
        self.sql("BEGIN; CREATE TABLE u (n int); ALTER PUBLICATION weir ADD TABLE u; INSERT INTO u VALUES (1); COMMIT")
        self.wait_while_running(process, lambda: "shop.public.u" in self.records("shop.imported")[-1]["value"])
        process.kill()
        process.wait()
        self.server.stop()
        self.server.start()
        self.sql(f"DROP {self.MARK}")
        self.run_import()
        self.assertCountEqual([row for _, _, row in self.events()], self.source_rows())


class LostHistory(ImportCase):
    def assert_needs_resync(self, cause):
        errors = self.run_import(code=1)
        self.assertIn(cause, errors)
        self.assertIn("--resync", errors)
        self.assertIn("importFailed", self.weir("status", "-o", "json", code=1).decode())
        return self.assert_imports("--resync")

    def copy_of_server(self, is_standby):
        """A copy that has the slots, as a disk snapshot or Patroni makes it."""
        copy = self.own_server("primary_conninfo=")
        copy.stop(signal.SIGINT)
        data = pathlib.Path(copy.folder, "data")
        subprocess.run(["cp", "-a", f"{self.server.folder}/data/pg_replslot", data], check=True)
        subprocess.run(["cp", "-a", *pathlib.Path(self.server.folder, "data/pg_wal").glob("0*"), data / "pg_wal"],
                       check=True)
        if not is_standby:
            (data / "standby.signal").unlink()
        copy.start()
        return copy

    def test_a_dropped_or_recreated_slot(self):
        self.run_import()
        self.sql(f"SELECT pg_drop_replication_slot('{self.slots()[0]}'); DELETE FROM t WHERE id = 1")
        self.assert_needs_resync("has no replication slot")
        slot = self.slots()[0]
        self.sql(f"SELECT pg_drop_replication_slot('{slot}'); DELETE FROM t WHERE id = 2;"
                 f"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')")
        self.assertIn(f"pg_drop_replication_slot('{slot}')", self.assert_needs_resync("it was recreated"))

    def test_a_slot_whose_wal_was_removed(self):
        self.promote(self.own_server("max_slot_wal_keep_size=0", "wal_keep_size=0"))
        self.assertNotIn("can fill the database's disk", self.run_import())
        self.sql("DELETE FROM t WHERE id = 1; SELECT pg_switch_wal(); CHECKPOINT;" * 3)
        self.assert_needs_resync("max_slot_wal_keep_size")
        self.assertEqual(len(self.slots()), 1)

    def test_a_publication_that_is_newer_than_the_slot(self):
        self.run_import()
        self.sql("DROP PUBLICATION weir; DELETE FROM t WHERE id = 1; CREATE PUBLICATION weir FOR TABLE t")
        if self.version() >= 18:  # it skips those changes
            self.assertIn("is copied again", self.assert_imports())
        else:
            self.assert_needs_resync('publication "weir" does not exist')

    def test_a_synchronized_slot_continues_after_a_failover(self):
        if self.version() < 17:
            self.skipTest("synchronized slots need PostgreSQL 17")
        self.promote(self.own_server())
        self.sql("SELECT pg_create_physical_replication_slot('standby', true)")
        standby = self.own_server("primary_slot_name=standby", "hot_standby_feedback=on", "sync_replication_slots=on",
                                  f"primary_conninfo=host={self.server.folder} user=weir dbname=postgres")

        def is_synchronized():
            self.sql("UPDATE t SET n = n + 1; SELECT pg_log_standby_snapshot()")
            self.run_import()
            return standby.sql("SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary") == "1"

        support.wait_until(is_synchronized)
        end = self.sql("SELECT pg_current_wal_lsn()")
        support.wait_until(lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t")
        count = len(self.events())
        self.server.stop()
        self.promote(standby)
        self.sql("DELETE FROM t WHERE id = 1")
        self.assert_imports()
        self.assertEqual(len(self.events()), count + 1)

    def test_a_standby_that_has_every_imported_transaction_continues(self):
        self.run_import()
        self.promote(self.copy_of_server(is_standby=True))
        self.sql("DELETE FROM t WHERE id = 1")
        self.assert_imports()
        self.assertEqual(len(self.events()), 6)

    def test_a_standby_or_a_restored_database_that_is_behind(self):
        for is_standby, cause in ((True, "lacks transactions that were imported"), (False, "database was restored")):
            with self.subTest(is_standby=is_standby):
                self.assert_imports()
                behind = self.copy_of_server(is_standby)
                self.sql("UPDATE t SET n = n + 1")
                self.assert_imports()
                if is_standby:
                    self.promote(behind)
                self.use(behind)
                self.sql("CREATE TABLE busy (n int); SELECT pg_switch_wal(); DROP TABLE busy;" * 3)
                self.assert_needs_resync(cause)

    def test_a_copy_of_the_log_leaves_the_slot_to_the_original(self):
        self.run_import()
        original, slot = self.data, self.slots()
        self.weir("backup", "--to", f"file://{self.folder}/backup")
        shutil.copytree(original, f"{self.folder}/by-hand")
        self.data = f"{self.folder}/restored"
        self.weir("restore", "--from", f"file://{self.folder}/backup")
        self.sql("DELETE FROM t WHERE id = 1")
        self.assertIn("the earlier slot is kept", self.assert_needs_resync("was restored"))
        self.data = original
        self.assert_imports()
        self.data = f"{self.folder}/by-hand"
        self.assertIn("the earlier slot is kept", self.assert_needs_resync("a copy of this log"))
        self.assertIn(slot[0], self.slots())

    def test_a_recreated_topic_is_noticed_by_a_client_without_topic_ids(self):
        server = self.start(*self.command("weir", "serve", "--listen", "127.0.0.1:0"))
        self.wait_while_running(server, pathlib.Path(self.data, "wal/socket").exists)
        self.assert_imports()
        self.weir("topic", "delete", "shop.public.t")
        self.weir("topic", "create", "shop.public.t")
        self.assert_needs_resync("was recreated")
