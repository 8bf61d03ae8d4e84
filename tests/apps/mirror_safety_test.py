"""`weir mirror` never leaves a wrong or incomplete copy without saying so."""
import json
import os
import signal
import subprocess

from mirror_cases import java_partition
from support import BIN, TIMEOUT, Case, wait_until

COMPACTED = ("--config", "cleanup.policy=compact", "--config", "segment.bytes=100")


class Logs(Case):
    """A log is a pair of an option and its value."""

    def setUp(self):
        super().setUp()
        self.a, self.b, self.c = (("--data", os.path.join(self.folder, name)) for name in "abc")

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), *arguments]

    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen(self.command("weir", *arguments), stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def serve(self, log):
        server = self.start(*log, "serve", "--listen", "127.0.0.1:0")
        return server, ("--bootstrap-server", server.stdout.readline().split()[-1])

    def stop(self, process):
        process.terminate()
        errors = process.communicate(timeout=TIMEOUT)[1]
        self.assertEqual(process.returncode, 0, errors)

    @staticmethod
    def mirror(source, target, *options, topic="t"):
        return ("mirror", topic, "--from" + source[0][1:], source[1], "--to" + target[0][1:], target[1], *options)

    def put(self, log, *lines, topic="t"):
        for line in lines:
            self.weir(*log, "produce", topic, "--input-format", "fields", "--key-separator", ":", "--null-marker", "-",
                      stdin=line.encode())

    def records(self, log, topic="t"):
        output = self.weir(*log, "consume", topic, "--isolation-level", "read_committed", "-o", "json")
        return [json.loads(line) for line in output.splitlines()]

    def keys(self, log):
        return [record["key"] for record in self.records(log)]


class Tombstones(Logs):
    def create(self, retention_ms=0):
        self.weir(*self.a, "topic", "create", "t", *COMPACTED, "--config", f"delete.retention.ms={retention_ms}")
        self.put(self.a, "k1:a")

    def delete_k1(self):
        for lines in (("k1:-", "k2:b"), ("k3:c",)):
            self.put(self.a, *lines)
            self.weir(*self.a, "topic", "compact", "t")
        self.assertEqual(self.keys(self.a), ["k2", "k3"])

    def check_refused(self, source):
        for options in ((), ("--follow",)):
            self.assert_fails(1, "t-0", "deleted keys", "--accept-loss",
                              arguments=self.mirror(source, self.b, *options))
        self.assertEqual(self.keys(self.b), ["k1"])
        self.weir(*self.mirror(source, self.b, "--accept-loss"))
        self.assertIn("deleted keys", self.stderr)
        self.weir(*self.mirror(source, self.b))
        self.assertEqual((self.stderr, self.keys(self.b)), ("", ["k1", "k2", "k3"]))

    def test_a_directory_tells_which_tombstones_are_gone(self):
        self.create()
        self.weir(*self.mirror(self.a, self.b))
        self.delete_k1()
        self.weir(*self.a, "topic", "alter", "t", "--delete-config", "delete.retention.ms")
        self.check_refused(self.a)
        self.weir(*self.mirror(self.a, self.c))
        self.assertEqual((self.stderr, self.keys(self.c)), ("", ["k2", "k3"]))

    def test_a_server_is_judged_by_the_length_of_the_pause(self):
        self.create()
        self.weir(*self.mirror(self.a, self.b))
        self.delete_k1()
        self.check_refused(self.serve(self.a)[1])

    def test_a_position_of_version_0_2_is_guarded(self):
        self.create()
        self.weir(*self.mirror(self.a, self.b))
        saved = json.loads(self.records(self.b, "t.mirrored")[-1]["value"])
        old = {name: saved[name] for name in
               ("version", "sourceId", "targetId", "keyPartitions", "records", "clean", "partitions")}
        self.weir(*self.b, "produce", "t.mirrored", "--parse-key", stdin=f"t/default\t{json.dumps(old)}".encode())
        self.delete_k1()
        self.check_refused(self.a)

    def test_a_suspended_follower_stops(self):
        self.create()
        self.weir(*self.mirror(self.a, self.b))
        follower = self.start(*self.mirror(self.a, self.b, "--follow"))
        self.put(self.a, "k1:again")
        wait_until(lambda: len(self.keys(self.b)) == 2)
        follower.send_signal(signal.SIGSTOP)
        self.delete_k1()
        follower.send_signal(signal.SIGCONT)
        self.assertIn("deleted keys", follower.communicate(timeout=TIMEOUT)[1])
        self.assertEqual(follower.returncode, 1)
        status = subprocess.run(self.command("weir", *self.b, "status", "-o", "json"), capture_output=True,
                                timeout=TIMEOUT, check=False)
        failed, = (one for one in json.loads(status.stdout)["findings"] if one["kind"] == "mirrorFailed")
        self.assertRegex(failed["text"], "mirror of t to t has failed: .*deleted keys")

    def test_compaction_that_keeps_its_tombstones_is_no_loss(self):
        self.create(retention_ms=86_400_000)
        for target in (self.b, self.c):
            self.weir(*self.mirror(self.a, target))
        self.put(self.a, "k1:b", "k1:-", "k2:c", "k3:d")
        self.weir(*self.a, "topic", "compact", "t")
        for source, target in ((self.a, self.b), (self.serve(self.a)[1], self.c)):
            self.weir(*self.mirror(source, target))
            self.assertEqual((self.stderr, [record["value"] for record in self.records(target)]),
                             ("", ["a", None, "c", "d"]))


class Cycles(Logs):
    def check_refused(self, source, target, *options):
        self.assert_fails(2, "circulate", "t.mirrored", arguments=self.mirror(source, target, *options))

    def test_the_opposite_mirror_is_refused_and_the_first_continues(self):
        for log in (self.a, self.b):
            self.weir(*log, "topic", "create", "t")
        first = self.start(*self.mirror(self.a, self.b, "--follow"))
        self.put(self.a, "k:one")
        wait_until(lambda: self.keys(self.b))
        for options in (("--follow",), ("--append",)):
            self.check_refused(self.b, self.a, *options)
        self.put(self.a, "l:two")
        wait_until(lambda: len(self.keys(self.b)) > 1)
        self.stop(first)
        self.assertEqual((self.keys(self.a), self.keys(self.b)), (["k", "l"], ["k", "l"]))
        self.weir(*self.b, "topic", "delete", "t.mirrored")
        self.weir(*self.mirror(self.b, self.a, "--append"))

    def test_a_ring_of_three_is_refused(self):
        self.weir(*self.a, "topic", "create", "t")
        self.weir(*self.mirror(self.a, self.b))
        self.weir(*self.mirror(self.b, self.c))
        self.check_refused(self.c, self.a)

    def test_servers_are_recognized_and_a_deleted_topic_can_be_restored(self):
        self.weir(*self.a, "topic", "create", "t")
        self.put(self.a, "k:one")
        self.weir(*self.mirror(self.a, self.b))
        a, b = self.serve(self.a)[1], self.serve(self.b)[1]
        self.check_refused(b, a, "--append")
        self.weir(*a, "topic", "delete", "t")
        self.weir(*self.mirror(b, a))
        self.assertEqual(self.keys(a), ["k"])


class Selection(Logs):
    def test_skipped_topics_are_named(self):
        for name in ("shop", "price-changelog", "_mine"):
            self.weir(*self.a, "topic", "create", name)
        self.weir(*self.mirror(self.a, self.b, topic="*"))
        self.assertIn(": _mine, price-changelog;", self.stderr)
        self.weir(*self.mirror(self.b, self.c, topic="*"))
        self.assertEqual(self.stderr, "")
        output = self.weir(*self.mirror(self.a, self.b, "price-changelog", "_mine", topic="*"))
        self.assertIn(b"price-changelog", output)
        self.assertEqual(self.stderr, "")

    def test_a_failing_topic_does_not_stop_the_others(self):
        for name in "pqrs":
            self.weir(*self.a, "topic", "create", name)
            self.put(self.a, "keyless", topic=name)
        for name in "qr":
            self.weir(*self.a, "topic", "alter", name, "--config", "cleanup.policy=compact")
        self.assertEqual(self.weir(*self.mirror(self.a, self.b, topic="*"), code=1),
                         b"Copied 1 record from p to p (1 in total).\nCopied 1 record from s to s (1 in total).\n")
        for part in ("target rejects", "incomplete topics: q, r", "alter q --config cleanup.policy=delete", "alter r"):
            self.assertIn(part, self.stderr)
        self.weir(*self.b, "topic", "alter", "q", "--config", "cleanup.policy=delete")
        self.assertIn(b"Copied 1 record", self.weir(*self.mirror(self.a, self.b, topic="q")))

    def test_a_record_that_fits_only_when_compressed_is_copied(self):
        values = ["before", "x" * 1_700_000, "after"]
        self.weir(*self.a, "topic", "create", "t")
        self.weir(*self.a, "produce", "t", "--compression", "zstd", "--config", "max.request.size=5000000",
                  stdin="\n".join(values).encode())
        for target in (self.b, self.serve(self.c)[1]):
            self.weir(*self.mirror(self.a, target))
            self.assertIn("zstd", self.stderr)
            self.assertTrue([record["value"] for record in self.records(target)] == values)


class Placement(Logs):
    def setUp(self):
        super().setUp()
        self.weir(*self.a, "topic", "create", "t", "--partitions", "5")

    def sign(self, first):
        self.put(self.a, "".join(f"acct{n % 5}/sig{n}:v:{n % 5}\n" for n in range(first, first + 20)))

    def places(self, log):
        return {(record["key"].split("/")[0], record["partition"]) for record in self.records(log)}

    def test_another_partitioner_causes_one_warning(self):
        self.put(self.a, "".join(f"k{n}:v\n" for n in range(20)))
        self.weir(*self.mirror(self.a, self.b, "--partitions", "3"))
        self.assertEqual(self.stderr, "")
        self.sign(0)
        self.weir(*self.mirror(self.a, self.b))
        self.assertEqual(self.stderr.count("murmur2"), 1)

    def test_the_chosen_rule_is_kept(self):
        self.sign(0)
        self.weir(*self.mirror(self.a, self.b, "--partitions", "3", "--partition-by", "partition"))
        self.weir(*self.mirror(self.a, self.c, "--partitions", "3", "--key-delimiter", "/"))
        self.sign(20)
        for target, rule in ((self.b, "--partition-by partition"), (self.c, "--key-delimiter '/'")):
            self.assert_fails(2, rule, arguments=self.mirror(self.a, target, "--partition-by", "key"))
            self.assertIn(b"(40 in total)", self.weir(*self.mirror(self.a, target)))
            self.assertNotIn("murmur2", self.stderr)
        self.assertEqual(self.places(self.b), {(f"acct{n}", n % 3) for n in range(5)})
        self.assertEqual(self.places(self.c), {(f"acct{n}", java_partition(f"acct{n}", 3)) for n in range(5)})
