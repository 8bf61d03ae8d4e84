"""The procedures of docs/tasks/erase.md leave a deleted user's bytes in no file."""
import json
import os
import pathlib
import shutil

from nodes import Nodes
from support import BIN, Case

CHANGELOG = "notes-bot-chat-session-changelog"
SECRETS = (b"annabel", b"passport")
KEYED = ("--key-separator", "=", "--null-marker", "-")


class ErasureCase(Case):
    def traces(self, data=None):
        """The files with a secret. Segments are also decoded, because they may be compressed."""
        found = []
        for path in filter(pathlib.Path.is_file, pathlib.Path(data or self.data).rglob("*")):
            content = path.read_bytes()
            if content and path.match("log/[!_]*/*.log"):
                content += self.weir("log", "dump", path)
            if any(secret in content for secret in SECRETS):
                found.append(path)
        return found

    def erase(self, *arguments):
        """Returns the reasons for what was kept."""
        rows = list(map(json.loads, self.weir("log", "seal", "--erase-deleted", "-o", "json", *arguments).splitlines()))
        kept = [row["what"] for row in rows if "kept" in row]
        self.assertEqual(rows[-1]["complete"], not kept)
        return "\n".join(kept)


class Directory(ErasureCase):
    def create(self, topic, *settings):
        self.weir("topic", "create", topic, "--partitions", "1", *(f"--config={one}" for one in settings))

    def delete(self, topic, before=-1):
        self.weir("topic", "delete-records", topic, "--partition", "0", "--before", str(before))

    def chat(self, lines):
        self.weir("produce", "chat", *KEYED, stdin=lines)
        self.run_program("notes", "--until-end")

    def start_chat(self):
        self.create("chat")
        self.create("replies")
        self.chat(b"annabel=passport\nbob=milk\n")

    def test_a_session_is_erased_and_the_others_keep_their_state(self):
        self.start_chat()
        self.chat(b"annabel=forget me\n")
        self.delete("chat")
        self.delete("replies")
        self.assertLessEqual({".log", ".sst"}, {path.suffix for path in self.traces()})

        self.assertIn("delete.retention.ms=0", self.erase())
        self.assertEqual([path.parent.name for path in self.traces()], [f"{CHANGELOG}-0"])
        self.weir("topic", "alter", CHANGELOG, "--config", "delete.retention.ms=0")
        self.assertEqual(self.erase(), "")
        self.assertEqual(self.traces(), [])

        self.chat(b"bob=eggs\n")
        self.assertEqual(self.weir("consume", "replies"), b"notes: milk eggs\n")
        self.assertEqual(self.traces(), [])
        self.weir("log", "verify")

    def test_a_partly_deleted_batch_keeps_its_other_records_and_its_backups(self):
        codecs = ("none", "gzip", "zstd")
        for codec in codecs:
            self.create(codec)
            self.weir("produce", codec, *KEYED, "--compression", codec, "--config", "linger.ms=1000",
                      stdin=b"annabel=" + b"passport " * 50 + b"\nbob=milk\n")
            self.delete(codec, 1)
        backups = os.path.join(self.folder, "backups")
        self.weir("backup", "--to", backups)
        self.assertEqual(sum(path.suffix == ".log" for path in self.traces()), len(codecs))

        self.assertEqual(self.erase(), "")
        self.assertEqual(self.traces(), [])
        self.weir("log", "verify")
        self.weir("backup", "--to", backups)
        self.weir("backup", "--to", backups + "-new")
        self.assertEqual([self.weir("consume", codec) for codec in codecs], [b"milk\n"] * len(codecs))
        shutil.rmtree(self.data)
        self.weir("restore", "--from", backups + "-new")
        self.assertEqual([self.weir("consume", codec) for codec in codecs], [b"milk\n"] * len(codecs))
        self.assertEqual(self.traces(), [])

    def test_a_repartition_topic_is_erased_and_counts_stay_exact(self):
        self.create("lines")
        self.weir("produce", "lines", stdin=b"annabel bob\n")
        self.word_count()
        self.assertIn("repartition", str(self.traces()))
        # The word stays in its count.
        self.assertRegex(self.erase(), r"\A(the rows of store \S+ do not expire, .*\n?)+\Z")
        self.assertNotIn("repartition", str(self.traces()))
        self.weir("produce", "lines", stdin=b"bob\n")
        self.word_count()
        self.assertIn(b"bob\t2\n", self.weir("consume", "word-counts", "--print-key"))

    def test_what_cannot_be_erased_is_listed(self):
        self.start_chat()
        self.weir("topic", "delete", CHANGELOG)
        self.create("young", "cleanup.policy=compact", "min.compaction.lag.ms=86400000")
        self.weir("produce", "young", *KEYED, stdin=b"a=1\na=2\n")
        os.mkdir(os.path.join(self.data, "log", "copy"))
        kept = self.erase()
        for reason in ("no changelog of store", "min.compaction.lag.ms", "no partition"):
            self.assertIn(reason, kept)
        self.assertIn(".sst", {path.suffix for path in self.traces()})

    def test_a_pipeline_with_only_lanes_can_be_retired(self):
        self.start_chat()
        self.weir("app", "reset", "notes", "--execute")
        self.weir("group", "delete", "notes-bot")
        self.assertNotIn(b"notes", self.weir("group", "list") + self.weir("app", "list"))


class Cluster(ErasureCase):
    def test_the_nodes_are_erased_one_at_a_time(self):
        with Nodes(self.folder, os.path.join(BIN, "weir")) as nodes:
            nodes.weir("topic", "create", "chat", "--partitions", "1")
            nodes.weir("topic", "create", "users", "--partitions", "1", "--config", "cleanup.policy=compact",
                       "--config", "delete.retention.ms=0")
            nodes.weir("produce", "users", *KEYED, stdin="annabel=passport\nbob=gold\nannabel=-\n")
            nodes.weir("produce", "chat", *KEYED, stdin="annabel=passport\nbob=milk\n")
            nodes.weir("topic", "delete-records", "chat", "--partition", "0", "--before", "1")
            self.assert_fails(1, "lock", arguments=("log", "seal", "--erase-deleted", nodes.data(1)))
            for node in nodes.ids:
                starts = nodes.data(node) / "log" / "log-start-offset-checkpoint"
                nodes.wait_until(lambda starts=starts: starts.exists() and "chat 0 1" in starts.read_text())
                nodes.stop(node)
                self.assertNotEqual(self.traces(nodes.data(node)), [])
                self.assertEqual(self.erase(nodes.data(node)), "")
                nodes.start(node)
                nodes.await_healthy()
            # A new replica copies the rewritten batches.
            nodes.stop(3)
            self.assertEqual(self.traces(nodes.data(3)), [])
            shutil.rmtree(nodes.data(3))
            nodes.start(3)
            copy = nodes.data(3) / "log" / "chat-0"
            nodes.wait_until(lambda: any(b"milk" in path.read_bytes() for path in copy.glob("*.log")))
            self.assertEqual(nodes.weir("consume", "chat") + nodes.weir("consume", "users"), "milk\ngold\n")
        for node in nodes.ids:
            self.assertEqual(self.traces(nodes.data(node)), [])
