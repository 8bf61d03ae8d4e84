"""What `weir mirror` must do between any two logs. A subclass sets `source` and `target` to (option, value)."""
import collections
import json
import os
import random
import signal
import subprocess

from support import BIN, FULL, TIMEOUT, Case, wait_until


def java_partition(key, partitions):
    """Kafka's default partitioner: MurmurHash2 with the seed 0x9747b28c."""
    data, m, mask = key.encode(errors="surrogateescape"), 0x5BD1E995, 0xFFFFFFFF
    h, whole = 0x9747B28C ^ len(data), len(data) // 4 * 4
    for at in range(0, whole, 4):
        k = int.from_bytes(data[at:at + 4], "little") * m & mask
        h = (h * m ^ (k ^ k >> 24) * m) & mask
    if whole < len(data):
        h = (h ^ int.from_bytes(data[whole:], "little")) * m & mask
    h = (h ^ h >> 13) * m & mask
    return ((h ^ h >> 15) & 0x7FFFFFFF) % partitions


def sample(first, count, padding=0):
    """Records with increasing timestamps, tombstones, binary values, and repeated and null headers."""
    return [{"key": f"k{n * 7 % 41}", "value": [None, "", {"hex": "00ff"}, f"v{n}" + "." * padding][min(n % 9, 3)],
             "timestamp": 1_000_000_000_000 + n, "headers": [["n", str(n)], ["n", None]][:n % 3]}
            for n in range(first, first + count)]


def by_key(records):
    groups = collections.defaultdict(list)
    for record in records:
        groups[record["key"]].append((record["value"], record["timestamp"], record["headers"]))
    return groups


class MirrorCase(Case):
    topic = "orders"

    def command(self, program, *arguments):
        return [os.path.join(BIN, program), *arguments]

    def create(self, log, partitions, *options):
        self.weir(*log, "topic", "create", self.topic, "--partitions", str(partitions), "--config", "retention.ms=-1",
                  *options)

    def put(self, records, *options):
        self.weir(*self.source, "produce", self.topic, "--input-format", "json", *options,
                  stdin="".join(json.dumps(record) + "\n" for record in records).encode())
        return records

    def copied(self):
        output = self.weir(*self.target, "consume", self.topic, "--isolation-level", "read_committed", "-o", "json")
        return [json.loads(line) for line in output.splitlines()]

    def arguments(self, *options):
        return ("mirror", self.topic, "--from" + self.source[0][1:], self.source[1], "--to" + self.target[0][1:],
                self.target[1], "-o", "json", *options)

    def mirror(self, *options):
        return json.loads(self.weir(*self.arguments(*options)))["records"]

    def start(self, *arguments, program="weir"):
        process = subprocess.Popen(self.command(program, *arguments), stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(TIMEOUT), 0)

    def target_end(self):
        described = json.loads(self.weir(*self.target, "topic", "describe", self.topic, "-o", "json"))
        return sum(partition["highWatermark"] for partition in described["partitions"])

    def check_copy(self, expected, partitions):
        copied = self.copied()
        self.assertEqual(len(copied), len(expected))
        self.assertTrue(by_key(copied) == by_key(expected))
        for key, partition in {(record["key"], record["partition"]) for record in copied}:
            self.assertEqual(partition, java_partition(key, partitions))
        return copied

    def check_kills(self, partitions):
        seed = int(os.environ.get("WEIR_TEST_SEED", "1"))
        rng, expected = random.Random(seed), []
        self.create(self.source, 3)
        self.create(self.target, partitions)
        for _ in range(15 if FULL else 2):
            expected += self.put(sample(len(expected), 4000, padding=500))
            goal = self.target_end() + rng.randrange(10, 2000)
            process = self.start(*self.arguments("--follow"))
            wait_until(lambda process=process, goal=goal: process.poll() is not None or self.target_end() >= goal)
            process.kill()
            self.assertEqual(process.wait(), -signal.SIGKILL)
        self.mirror()
        self.assertIn("read_committed", self.stderr)
        self.check_copy(expected, partitions)

    def check_recreated_topics(self):
        self.create(self.source, 1)
        self.put(sample(0, 10))
        self.assertEqual(self.mirror(), 10)
        self.weir(*self.source, "topic", "delete", self.topic)
        self.create(self.source, 1)
        expected = self.put(sample(100, 30))
        self.assert_fails(2, self.topic, "recreated", "--mirror-id", arguments=self.arguments())
        self.weir(*self.target, "topic", "delete", self.topic)
        self.assertEqual(self.mirror(), 30)
        self.check_copy(expected, 1)
