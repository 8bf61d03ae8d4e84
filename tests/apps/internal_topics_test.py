"""Inputs and internal topics that would give an application wrong state, as a user meets them."""
import json
import shutil
import subprocess
from unittest import mock

import raw_client
import support


class WrongState(support.Case):
    def test_a_stale_producer_stops_a_running_application_until_it_repartitions(self):
        def produce(line, *arguments):
            self.weir("produce", "quotes", "--key-separator", "=", *arguments, stdin=line)

        def changelog_partitions():
            described = self.weir("topic", "describe", "averages-means-changelog", "-o", "json")
            return len(json.loads(described)["partitions"])

        def has_committed():
            if not support.log_bytes(self.data, "averages"):
                return False
            described = self.weir("group", "describe", "averages", "-o", "json")
            return any(row.get("currentOffset") == 1 for row in map(json.loads, described.splitlines()))

        self.weir("topic", "create", "quotes")
        self.run_program("averages", "-q", "--until-end")  # on several partitions, it would repartition
        self.weir("topic", "alter", "quotes", "--partitions", "2", "--force")  # D is in 1 of 2, and in 0 of 3
        self.run_program("averages", "-q", "--until-end", "--config", "weir.upgrade.accept=split:quotes")
        produce(b"D=10\n")
        with subprocess.Popen(self.command("averages", "-q"), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as app:
            try:
                support.wait_until(has_committed)
                self.weir("topic", "alter", "quotes", "--partitions", "3", "--force")
                self.assertIn("warning: keys of topic quotes now belong to other partitions", self.stderr)
                support.wait_until(lambda: changelog_partitions() == 3)
                produce(b"D=20\n", "--partition", "1")
                error = app.communicate(timeout=support.TIMEOUT)[1].decode()
            finally:
                app.kill()
        self.assertNotEqual(app.returncode, 0)
        self.assertIn("weir.upgrade.accept=repartition:quotes", error)
        produce(b"D=60\n")
        table = self.run_program("averages", "-q", "--until-end", "--config", "weir.upgrade.accept=repartition:quotes")
        self.assertEqual(table, b"D\t30\t3\n")

    def test_a_changelog_that_was_created_by_hand_is_compacted(self):
        self.weir("topic", "create", "pb-counts-changelog")
        self.word_count("--text", "-", "--application-id", "pb", stdin=b"a b a\n")
        self.assertIn(b"Configs: cleanup.policy=compact\n", self.weir("topic", "describe", "pb-counts-changelog"))

    def test_a_checkpoint_outlives_a_changelog_that_has_only_a_marker_after_an_election(self):
        changelog, count = "pb-counts-changelog", ("--text", "-", "--application-id", "pb")
        words = b" ".join(b"w%d" % number for number in range(40)) + b"\n"
        self.word_count(*count, stdin=words)
        partitions = json.loads(self.weir("topic", "describe", changelog, "-o", "json"))["partitions"]
        self.weir("topic", "delete", changelog)
        self.weir("topic", "create", changelog, "--partitions", str(len(partitions)),
                  "--config", "cleanup.policy=compact", "--config", "weir.restored.ms=1")
        addressed = raw_client.partition_0(changelog)
        with (subprocess.Popen(self.command("weir", "serve", "--listen", "0"), stdout=subprocess.PIPE) as server,
              mock.patch.object(raw_client, "partition_0", lambda _: addressed)):
            try:
                client = raw_client.RawClient(server.stdout.readline().split()[-1].decode())
                self.addCleanup(client.close)
                producer = client.init_producer("tx")
                self.assertEqual(client.add_partition("tx", producer), 0)
                self.assertEqual(client.end_transaction("tx", producer, False), 0)
                support.wait_until(lambda: support.log_bytes(self.data, changelog))
            finally:
                server.terminate()
        self.assertEqual(support.table(self.word_count(*count, stdin=words)), support.expected_table(words * 2))

    def test_a_refused_reset_says_how_to_skip_a_record(self):
        self.word_count("--text", "-", "--application-id", "pb", "--input", "pin", stdin=b"a\n")
        self.weir("group", "reset", "pb", "--topic", "pin", "--to-latest", code=2)
        self.assertIn("processing.exception.handler", self.stderr)


class AdoptedTopics(support.Case):
    """A topic without settings is what a consumer's request leaves on Kafka: it keeps records for seven days."""

    def create(self, *topics):
        for topic in topics:
            self.weir("topic", "create", topic)

    def setting(self, topic, name):
        return json.loads(self.weir("topic", "describe", topic, "-o", "json"))["config"].get(name)

    def chat(self):
        self.run_program("chat_sessions", "--sessions", "4", "--messages", "20", "--fail-rate", "0",
                         "--nonsense-rate", "0.5")

    def test_dead_letters_and_their_redrives_are_kept(self):
        self.create("chat.dlq", "chat.dlq.redriven", "travel-bot-chat-redrive")
        self.chat()
        self.weir("dlq", "redrive", "chat.dlq", "--execute")
        for topic in ("chat.dlq", "travel-bot-chat-redrive"):
            self.assertEqual(self.setting(topic, "retention.ms"), "-1")
        self.assertEqual(self.setting("chat.dlq.redriven", "cleanup.policy"), "compact")

    def test_settings_that_were_chosen_for_dead_letters_stay(self):
        self.weir("topic", "create", "chat.dlq", "--config", "retention.ms=86400000", "--config",
                  "cleanup.policy=compact,delete")
        self.chat()
        self.assertIn("topic chat.dlq is compacted", self.stderr)
        self.assertEqual(self.setting("chat.dlq", "retention.ms"), "86400000")

    def test_the_dead_letters_of_an_export_are_kept(self):
        self.create("t", "t.export.dlq")
        self.weir("produce", "t", stdin=b'{"a":1,"a":2}\n')
        self.weir("export", "t", "--to-dir", f"{self.folder}/out", "--format", "csv", "--on-error", "dead-letter")
        self.assertEqual(self.weir("consume", "t.export.dlq"), b'{"a":1,"a":2}\n')
        self.assertEqual(self.setting("t.export.dlq", "retention.ms"), "-1")

    def test_the_target_of_a_mirror_keeps_old_records(self):
        self.create("t", "copy", "copy.mirrored")
        self.weir("produce", "t", stdin=b"a\n")
        source = f"{self.folder}/source"
        shutil.copytree(self.data, source)
        self.weir("mirror", "t", "--from-data", source, "--to-data", self.data, "--to-topic", "copy")
        self.assertEqual(self.setting("copy", "retention.ms"), "-1")
        self.assertEqual(self.setting("copy.mirrored", "cleanup.policy"), "compact")

    def test_a_program_warns_of_the_users_topics_that_expire_rows_or_letters(self):
        self.create("lines", "word-counts", "letters")
        run = ("count_words", "--until-end", "--config", "errors.dead.letter.queue.topic.name=letters")
        self.run_program(*run)
        self.assertRegex(self.stderr, "topic word-counts can lose data with .*: set cleanup.policy=compact")
        self.assertRegex(self.stderr, "topic letters can lose data with .*: set retention.ms=-1")
        self.weir("topic", "alter", "word-counts", "--config", "cleanup.policy=compact")
        self.weir("topic", "alter", "letters", "--config", "retention.ms=604800000")
        self.run_program(*run)
        self.assertNotIn("can lose data", self.stderr)
