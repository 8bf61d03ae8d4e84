"""`weir topic grow` on a directory. growth_test.py has the applications that run through a growth."""
import json
import zlib
from collections.abc import Callable

from mirror_cases import java_partition
from support import Case

KEYS = [f"k{n}" for n in range(40)]


class Grow(Case):
    def fill(self, place: Callable[[str], int], partitions: int = 2) -> None:
        self.weir("topic", "create", "t", "--partitions", str(partitions))
        self.send(place, partitions)

    def send(self, place: Callable[[str], int], partitions: int) -> None:
        for partition in range(partitions):
            lines = "".join(f"{key}=v\n" for key in KEYS if place(key) == partition)
            self.weir("produce", "t", "--key-separator", "=", "--partition", str(partition), stdin=lines.encode())

    def grow(self, partitions: int, *options: str) -> dict[str, object]:
        return json.loads(self.weir("topic", "grow", "t", "--partitions", str(partitions), "-o", "json", *options))

    def assert_refused(self, *parts: str, partitions: int = 4, topic: str = "t", options: tuple[str, ...] = ()) -> None:
        before = self.weir("topic", "describe", topic)
        self.assert_fails(2, *parts, arguments=("topic", "grow", topic, "--partitions", str(partitions), *options))
        self.assertEqual(self.weir("topic", "describe", topic), before)

    def test_records_the_cuts_and_names_a_lagging_group(self) -> None:
        self.fill(lambda key: java_partition(key, 2))
        self.weir("group", "reset", "slow", "--topic", "t", "--to-offset", "3", "--execute")
        self.weir("group", "reset", "done", "--topic", "t", "--to-latest", "--execute")
        cuts = [sum(java_partition(key, 2) == parent for key in KEYS) for parent in range(2)]
        growth = {"from": 2, "to": 6, "phase": "open", "cuts": cuts}
        self.assertEqual(self.grow(6), {"topic": "t", "partitions": 6, "growth": growth, "keyHash": "murmur2",
                                        "sealed": True, "groupsBehind": [{"group": "slow", "lag": 34}],
                                        "misplacedRecords": 0})
        self.assertIn("group slow is 34 records behind the cuts", self.stderr)
        self.assertEqual(json.loads(self.weir("topic", "describe", "t", "-o", "json"))["growths"], [growth])
        self.assertIn(f"  Growth: 2 to 6\tPhase: open\tCuts: {cuts[0]},{cuts[1]}\n",
                      self.weir("topic", "describe", "t").decode())
        self.assertIn(b"Topic t already has 6 partitions.\n", self.weir("topic", "grow", "t", "--partitions", "6"))

        self.weir("topic", "alter", "t", "--partitions", "12")
        self.assertEqual(self.stderr, "")
        self.assertIn(b"Growth: 6 to 12\tPhase: open", self.weir("topic", "describe", "t"))

    def test_counts_the_records_of_a_stale_producer_and_grows_again(self) -> None:
        self.fill(lambda key: java_partition(key, 2))
        self.grow(4)
        self.send(lambda key: java_partition(key, 2), 2)
        moved = sum(java_partition(key, 4) >= 2 for key in KEYS)
        self.assertEqual(self.grow(4)["misplacedRecords"], moved)
        self.assertIn(f"{moved} records of topic t by the old count", self.stderr)
        self.assertEqual(self.grow(8)["misplacedRecords"], 0)
        self.assertEqual(len(self.weir("consume", "t").splitlines()), 2 * len(KEYS))

    def test_alter_grows_in_order_if_the_keys_reveal_the_hash(self) -> None:
        for place, partitions, expected in [(lambda key: java_partition(key, 2), 4, "murmur2"),
                                            (lambda key: zlib.crc32(key.encode()) % 2, 4, "crc32"),
                                            (lambda key: java_partition(key, 2), 5, None),
                                            (lambda key: len(key) % 2, 4, None)]:
            self.fill(place)
            altered = json.loads(self.weir("topic", "alter", "t", "--partitions", str(partitions), "-o", "json"))
            self.assertEqual(altered["config"].get("weir.key.hash"), expected)
            self.assertEqual("weir.growth" in altered["config"], expected is not None)
            self.assertEqual("now belong to other partitions" in self.stderr, expected is None)
            self.weir("topic", "delete", "t", "--yes")

    def test_alter_warns_when_it_gives_up_an_inferred_hash(self) -> None:
        for before, counts in [(2, [4, 6]), (1700, [3400])]:  # the cuts of 1,700 partitions do not fit
            self.weir("topic", "create", "t", "--partitions", str(before))
            self.weir("produce", "t", "--key-separator", "=", stdin="".join(f"{key}=v\n" for key in KEYS).encode())
            for count in counts:
                altered = json.loads(self.weir("topic", "alter", "t", "--partitions", str(count), "-o", "json"))
            self.assertIn("now belong to other partitions", self.stderr)
            self.assertLessEqual(set(altered["config"]), {"weir.growth"})
            self.weir("topic", "delete", "t", "--yes")

    def test_finds_the_hash_of_librdkafka(self) -> None:
        self.fill(lambda key: zlib.crc32(key.encode()) % 2)
        self.assert_refused("not placed by murmur2", "--force", options=("--key-hash", "murmur2"))
        self.assertEqual(self.grow(4)["keyHash"], "crc32")

    def test_refuses_another_partitioner(self) -> None:
        self.fill(lambda key: len(key) % 2)
        self.assert_refused("neither murmur2", "--key-hash and --force")
        self.assertEqual(self.grow(4, "--key-hash", "crc32", "--force")["keyHash"], "crc32")

    def test_asks_for_the_hash_of_a_single_partition(self) -> None:
        self.fill(lambda _: 0, partitions=1)
        self.assert_refused("fit both hashes", "--key-hash murmur2")

    def test_refuses_other_counts_and_assumes_murmur2_without_keys(self) -> None:
        self.weir("topic", "create", "t", "--partitions", "4", "--config", "weir.ordered=true")
        self.assert_refused("--partitions 8 or 12", partitions=10)
        self.assert_refused("none can be removed", partitions=2)
        self.assert_fails(2, "weir topic grow", arguments=("topic", "alter", "t", "--partitions", "8"))
        self.assertEqual(self.grow(8)["keyHash"], "murmur2")
        self.assertIn("murmur2 is assumed", self.stderr)

    def test_refuses_internal_topics(self) -> None:
        self.word_count("--application-id", "words", "--text", "-", stdin=b"a b\n")
        self.assert_refused("internal to application words", topic="words-counts-changelog", partitions=96,
                            options=("--force",))
        self.assert_refused("is internal", topic="__weir_plans")
