"""--replay and what belongs to it, in programs of run_main(). The expected results are computed here."""
import collections
import datetime
import json
import os
import pathlib
import random
import subprocess

from support import BIN, DATA, SEED, TIMEOUT, Case, log_bytes, wait_until

START = datetime.datetime(2026, 3, 2, 8, tzinfo=datetime.UTC)
NEVER = "9999"


def iso(seconds):
    return (START + datetime.timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def sales(first, count):
    rng = random.Random(SEED + first)
    return [{"shop": f"shop {rng.randrange(5)}", "cents": rng.randrange(-100, 1000), "at": iso(37 * i)}
            for i in range(first, first + count)]


def hour_of(sale):
    return sale["at"][:13] + ":00:00Z"


def sums(rows, key, has_bug=False):
    """{key: (sum, time of its last sale)}"""
    found = collections.defaultdict(lambda: (0, ""))
    for sale in rows:
        found[key(sale)] = (found[key(sale)][0] + (abs(sale["cents"]) if has_bug else sale["cents"]), sale["at"])
    return found


def hours(rows, has_bug=False):
    return sums(rows, lambda sale: f"{sale['shop']}\t{hour_of(sale)}", has_bug)


def totals(rows, has_bug=False):
    return sums(rows, lambda sale: sale["shop"], has_bug)


def results(rows, start="", end=NEVER):
    """What the job `fixed` prints."""
    def table(topic, found):
        return [f"{topic}\t{key}\t{cents}" for key, (cents, last) in sorted(found.items()) if start <= last < end]

    alerts = [f"alerts\t{sale['shop']}\t{sale['cents']}" for sale in rows
              if sale["cents"] < -90 and start <= sale["at"] < end]
    return alerts + table("hours", hours(rows)) + table("totals", totals([sale for sale in rows if sale["at"] < end]))


def contents(folder):
    return {path: path.is_file() and path.read_bytes() for path in pathlib.Path(folder).rglob("*")}


class ShopCase(Case):
    def command(self, program, *arguments):
        if program in ("bug", "fixed", "join", "both", "ledger", "mailer"):
            return [os.path.join(BIN, "replay_program"), program, "--data", self.data, *arguments]
        return super().command(program, *arguments)

    def lines(self, *arguments, **keywords):
        return self.run_program(*arguments, **keywords).decode().splitlines()

    def file(self, rows):
        path = pathlib.Path(self.folder, "sales.jsonl")
        path.write_text("".join(json.dumps(row) + "\n" for row in rows))
        return str(path)

    def load(self, job, rows, *arguments):
        self.run_program(job, "--load", self.file(rows), "--key", "shop", "--partitions", "4", *arguments)


class Replays(ShopCase):
    rows = sales(0, 600)

    def test_a_replay_has_the_results_and_leaves_every_byte(self):
        self.load("bug", self.rows, "--until-end")
        before = contents(self.data)
        self.assertEqual(self.lines("fixed", "--replay"), results(self.rows))
        self.assertEqual(self.stderr, "")
        self.lines("fixed", "--replay", "--compare", code=1)
        self.assertEqual(contents(self.data), before)

    def test_removed_input_is_counted_in_all_partitions(self):
        self.weir("topic", "create", "lines", "--partitions", "3")
        for partition in "012":
            self.weir("produce", "lines", "--partition", partition, stdin=b"old\nold\nnew\n")
            self.weir("topic", "delete-records", "lines", "--partition", partition, "--before", "2")
        self.assertEqual(self.lines("count_words", "--replay", code=1), [])
        self.assertIn("--accept-loss", self.stderr)
        self.assertEqual(self.lines("count_words", "--replay", "--config", "weir.upgrade.accept=loss:lines"),
                         ["new\t3"])
        self.assertEqual(self.lines("count_words", "--replay", "--accept-loss"), ["new\t3"])
        self.assertIn("lines-0 before offset 2, and 4 offsets of its other partitions", self.stderr)

    def test_compaction_is_noticed_in_a_folder_of_kafka(self):
        folder = os.path.join(DATA, "log/compaction/after-pass-3")
        self.lines("count_words", "--replay", "--from-dir", folder, "--topic", "lines=compact-plain")
        self.assertIn("compact-plain-0: is compacted", self.stderr)

    def test_a_date_that_is_taken_as_milliseconds_is_reported(self):
        self.lines("fixed", "--read", self.file(self.rows), "--from-time", "20260303")
        self.assertIn("--from-time 20260303 is a time in 1970", self.stderr)

    def test_ranges_equal_the_filtered_whole_run(self):
        self.load("fixed", self.rows)
        rng = random.Random(SEED)
        for _ in range(4):
            start, end = (iso(seconds) for seconds in sorted(rng.sample(range(37 * 600), 2)))
            for source in (["--replay"], ["--read", self.file(self.rows)],
                           ["--threads", "4", "--read", self.file(self.rows)]):
                with self.subTest(source=source[0], start=start, end=end):
                    self.assertEqual(self.lines("fixed", *source, "--from-time", start, "--to-time", end),
                                     results(self.rows, start, end))

    def test_an_invalid_record_beyond_the_range_loses_no_result(self):
        rows = [{"room": "lab", "celsius": celsius, "at": iso(at)} for celsius, at in ((21, 0), (22, 7200))]
        self.run_program("temperatures", "--load", self.file(rows))
        self.weir("produce", "readings", stdin=b'{"room": "lab", "at": "2026-03-04\n')
        self.assertEqual(self.lines("temperatures", "--replay", "--to-time", "2026-03-03"),
                         [f"lab\t{iso(0)}\t21", f"lab\t{iso(7200)}\t22"])
        self.assertIn("left out 1 unreadable record", self.stderr)
        self.lines("temperatures", "--replay", code=6)

    def test_a_range_of_files_warns_that_it_does_not_limit_handlers(self):
        self.lines("mailer", "--read", self.file(self.rows), "--key", "shop", "--from-time", iso(37),
                   "--to-time", iso(74))
        self.assertIn("the handlers of lanes are also called for the records outside the range", self.stderr)

    def test_bounds_follow_the_time_zone_and_an_empty_range_is_named(self):
        read = ("fixed", "--read", self.file(self.rows))
        self.assertEqual(self.lines(*read, "--time-zone", "Europe/Berlin", "--from-time", "2026-03-02T10:00",
                                    "--to-time", iso(7200)), results(self.rows, iso(3600), iso(7200)))
        self.assertEqual(self.lines(*read, "--to-time", "20260304"), [])
        self.assertIn("there are no results before 1970-01-01T05:37:40.304Z", self.stderr)

    def test_a_store_is_printed_as_of_a_time(self):
        self.load("fixed", self.rows)
        end = iso(2 * 3600 + 1800)
        earlier = [sale for sale in self.rows if sale["at"] < end]
        for source in (["--replay"], ["--read", self.file(self.rows)]):
            self.assertEqual(self.lines("fixed", *source, "--print-store", "totals", "--to-time", end),
                             [f"{shop}\t{cents}" for shop, (cents, _) in sorted(totals(earlier).items())])
            windows = self.lines("fixed", *source, "--print-store", "hours", "--to-time", end, "-o", "csv")
            self.assertEqual(windows[0], "key,window_start,window_end,value")
            open_sum, _ = hours(earlier)[f"shop 0\t{iso(7200)}"]
            self.assertIn(f"shop 0,{iso(7200)},,{open_sum}", windows)
        self.assert_fails(2, "no store 'total'", "hours, totals", program="fixed",
                          arguments=("--replay", "--print-store", "total"))

    def test_a_folder_is_replayed_or_feeds_a_service(self):
        self.load("fixed", self.rows)
        old, self.data = self.data, os.path.join(self.folder, "new")
        self.assertEqual(self.lines("fixed", "--replay", "--from-dir", old + "/log"), results(self.rows))
        self.assertFalse(os.path.exists(self.data))
        self.run_program("fixed", "--from-dir", old + "/log", "--until-end")
        self.assertEqual(self.lines("weir", "state", "scan", "shop", "totals"),
                         [f"{shop}\t{cents}" for shop, (cents, _) in sorted(totals(self.rows).items())])

    def test_late_records_are_late_again(self):
        lines = [json.dumps({"shop": "a", "cents": cents, "at": iso(at)}) for cents, at in ((1, 0), (2, 7200), (4, 60))]
        self.weir("topic", "create", "sales")
        self.weir("produce", "sales", stdin="\n".join(lines).encode())
        self.assertEqual(self.lines("fixed", "--replay", code=1),
                         [f"hours\ta\t{iso(0)}\t1", f"hours\ta\t{iso(7200)}\t2", "totals\ta\t7"])
        self.assertIn("dropped 1 record with reason late", self.stderr)
        self.lines("fixed", "--replay", "--allow-loss", "late")

    def test_a_run_to_the_end_sets_late_records_aside_and_fails(self):
        def sale(cents, at):
            return json.dumps({"shop": "a", "cents": cents, "at": iso(at)}).encode() + b"\n"

        self.weir("topic", "create", "sales")
        self.weir("produce", "sales", stdin=sale(1, 0) + sale(2, 7200) + sale(4, 60))
        self.run_program("fixed", "--until-end", code=1)
        self.assertIn("set aside 1 record with reason late", self.stderr)
        self.assertIn("--allow-loss late", self.stderr)
        self.weir("produce", "sales", stdin=sale(8, 120))
        self.run_program("fixed", "--finish", "--allow-loss", "late")
        self.assertEqual([json.loads(line)["cents"] for line in self.lines("weir", "consume", "shop-records.dlq")],
                         [4, 8])
        late = self.lines("weir", "dlq", "list", "shop-records.dlq", "--reason", "late", "-o", "json")
        self.assertEqual(len(late), 2)
        status = subprocess.run(self.command("weir", "status"), capture_output=True, text=True, check=False)
        self.assertIn("shop-records.dlq has 2 dead-letter records", status.stdout)
        self.run_program("fixed", "--until-end")
        self.assert_fails(2, "--until-end", program="fixed", arguments=("--allow-loss", "late"))

    def test_one_partition_in_disorder_has_the_results_of_the_service(self):
        rng = random.Random(SEED)
        rows = [{"room": f"room {rng.randrange(4)}", "celsius": rng.choice([85, rng.randrange(30)]),
                 "at": iso(60 * i - rng.randrange(1500))} for i in range(2000)]
        self.run_program("temperatures", "--load", self.file(rows), "--as-written")
        for program in ("temperatures", "temperatures_fixed"):  # the filter's records advance time too
            replayed = self.lines(program, "--replay", "--allow-loss", "late")
            self.assertIn("with reason late", self.stderr)
            self.run_program(program, "--application-id", program, "--topic", f"hourly-maxima={program}", "--finish",
                             "--allow-loss", "late",
                             "--config", "production.exception.handler=continue")  # which keeps the repartition
            stored = [line.split("\t") for line in self.lines("weir", "consume", program, "--print-key")]
            self.assertEqual(replayed, sorted(f"{room}\t{start}\t{value}" for room, start, _, value in stored))

    def test_mistakes(self):
        self.assert_fails(3, self.data, program="fixed", arguments=("--replay",))
        self.assertFalse(os.path.exists(self.data))
        self.weir("topic", "create", "other")
        self.assert_fails(3, "sales", program="fixed", arguments=("--replay",))
        self.assert_fails(3, "--application-id", program="fixed", arguments=("--replay", "--compare"))
        for arguments, part in ((["--compare"], "--replay"), (["--to-time", iso(0)], "--read or --replay"),
                                (["--replay", "--to-time", "noon"], "2026-03-01"),
                                (["--replay", "--from-time", iso(1), "--to-time", iso(0)], "is empty"),
                                (["--replay", "--finish"], "excludes"), (["--speed", "2"], "--load"),
                                (["--topic", "total=x"], "no such topic"), (["--topic", "totals"], "NAME=OTHER"),
                                (["--topic", "totals=sales"], "already uses")):
            self.assert_fails(2, part, program="fixed", arguments=arguments)
        self.assert_fails(2, "need event times", program="count_words", arguments=("--read", "-", "--to-time", iso(0)))


class Comparisons(ShopCase):
    rows = sales(0, 600)

    def differences(self):
        """Of the job `fixed` from the job `bug`."""
        def changes(topic, old, new):
            return [f"changed\t{topic}\t{key}\t{old[key][0]}\t{new[key][0]}" for key in sorted(old)
                    if old[key][0] != new[key][0]]

        alerts = [f"{'added' if sale['cents'] < 0 else 'missing'}\talerts\t{sale['shop']}\t{sale['at'][:-1]}.000Z\t"
                  + (f"-\t{sale['cents']}" if sale["cents"] < 0 else f"{sale['cents']}\t-")
                  for sale in self.rows if not -90 <= sale["cents"] <= 990]
        return (alerts + changes("hours", hours(self.rows, True), hours(self.rows))
                + changes("totals", totals(self.rows, True), totals(self.rows)))

    def test_exactly_the_changed_results_up_to_the_committed_offsets(self):
        self.load("bug", self.rows, "--until-end")
        self.load("bug", sales(600, 200))
        self.assertEqual(self.lines("bug", "--replay", "--compare"), [])
        self.assertRegex(self.stderr, r"equal, 0 changed, 0 added, 0 missing\n")
        self.assertEqual(self.lines("fixed", "--replay", "--compare", code=1), self.differences())
        last = json.loads(self.lines("fixed", "--replay", "--compare", "-o", "json", code=1)[-1])
        self.assertEqual((last["difference"], last["topic"], last["key"], last["stored"], last["replayed"]),
                         ("changed", "totals", "shop 4", totals(self.rows, True)["shop 4"][0],
                          totals(self.rows)["shop 4"][0]))

    def test_beside_a_service_that_is_fed_and_killed(self):
        self.load("bug", self.rows, "--until-end")
        for first in (600, 2600):
            service = self.enterContext(subprocess.Popen(self.command("bug", "--quiet")))
            self.addCleanup(service.kill)
            wait_until(lambda: b"Running: yes" in self.weir("app", "describe", "shop"))
            size = log_bytes(self.data, "totals")
            feed = self.enterContext(subprocess.Popen(self.command(
                "bug", "--quiet", "--load", self.file(sales(first, 2000)), "--key", "shop", "--speed", "30000")))
            wait_until(lambda size=size: log_bytes(self.data, "totals") > size)
            self.assertEqual(self.lines("bug", "--replay", "--compare", "--from-time", iso(0), "--to-time",
                                        iso(37 * 500)), [])
            self.assertEqual(feed.wait(TIMEOUT), 0)
            service.kill()
            service.wait()
        self.run_program("bug", "--until-end")
        self.assertEqual(self.lines("bug", "--replay", "--compare", "--to-time", iso(37 * 500)), [])

    def test_a_table_is_compared_beyond_the_range(self):
        self.load("bug", self.rows, "--until-end")
        lines = self.lines("fixed", "--replay", "--compare", "--to-time", iso(1), code=1)
        self.assertEqual([line for line in lines if "\ttotals" in line],
                         [line for line in self.differences() if "\ttotals" in line])
        self.assertIn("topic totals is a table, so its last rows are compared", self.stderr)

    def test_finished_windows_are_compared(self):
        rows = [{"room": "lab", "celsius": celsius, "at": iso(at)} for celsius, at in ((21, 0), (22, 7200), (85, 7201))]
        self.run_program("temperatures", "--load", self.file(rows), "--finish")
        self.assertEqual(self.lines("temperatures_fixed", "--replay", "--compare", code=1),
                         [f"changed\tlab\t{iso(7200)}\t85\t22"])

    def test_copies_of_a_reset_and_another_application_are_named(self):
        self.load("fixed", self.rows, "--until-end")
        self.weir("app", "reset", "shop", "--execute")
        self.run_program("fixed", "--until-end")
        copies = self.lines("fixed", "--replay", "--compare", code=1)
        self.assertEqual(len(copies), sum(sale["cents"] < -90 for sale in self.rows))
        self.assertIn(f"{len(copies)} of the missing results are stored more than once", self.stderr)
        self.lines("fixed", "--replay", "--compare", "--topic", "hours=other", code=1)
        self.assertIn("application shop does not write topic other", self.stderr)

    def test_a_comparison_fails_without_results(self):
        self.load("bug", self.rows, "--until-end")
        self.assertEqual(self.lines("bug", "--replay", "--compare", "--from-time", "2027-01-01", code=1), [])
        self.assertIn("no result could be compared", self.stderr)
        self.weir("topic", "create", "empty")
        lines = self.lines("bug", "--replay", "--compare", "--topic", "sales=empty", code=1)
        self.assertEqual(sum(line.startswith("missing\thours") for line in lines), len(hours(self.rows)))

    def test_an_output_that_the_program_lacks_is_a_difference(self):
        self.load("fixed", self.rows)
        for topic in ("plans", "events"):
            self.weir("topic", "create", topic)
        self.run_program("both", "--until-end")
        self.assertEqual(self.lines("fixed", "--replay", "--compare", code=1), [])
        self.assertIn("all results of topic out are missing", self.stderr)

    def test_the_backlog_of_a_stopped_application_hides_no_difference(self):
        weaker = ("--config", "processing.guarantee=at_least_once")
        rows = [{"shop": shop, "cents": cents, "at": iso(at)}
                for at, (shop, cents) in enumerate((("a", -5), ("b", 7), ("a", 1)))]
        self.load("bug", rows[:2], "--until-end", *weaker)
        self.load("bug", rows[2:])
        self.assertEqual(self.lines("bug", "--replay", "--compare", *weaker), [])
        self.assertEqual(self.lines("fixed", "--replay", "--compare", *weaker, code=1), [])
        self.assertIn("let it catch up, and compare again", self.stderr)

    def test_a_compacted_stream_has_no_difference(self):
        self.weir("topic", "create", "alerts", "--config", "cleanup.policy=compact")
        self.load("fixed", self.rows + [{"shop": "shop 0", "cents": -99, "at": iso(at)} for at in (30000, 30001)],
                  "--until-end")
        stored = len(self.lines("weir", "consume", "alerts"))
        self.weir("topic", "compact", "alerts")
        self.assertLess(len(self.lines("weir", "consume", "alerts")), stored)
        self.assertEqual(self.lines("fixed", "--replay", "--compare"), [])
        self.assertIn("that are compacted", self.stderr)
        self.assertIn("missing\talerts", "".join(self.lines("bug", "--replay", "--compare", code=1)))

    def test_removed_results_are_named(self):
        self.load("bug", self.rows, "--until-end")
        self.weir("topic", "delete", "alerts")
        lines = self.lines("bug", "--replay", "--compare", code=1)
        self.assertTrue(all(line.startswith("added\talerts") for line in lines))
        self.assertIn("note: topic alerts does not exist", self.stderr)


class Deployments(ShopCase):
    rows = sales(0, 100)

    def test_a_second_application_writes_renamed_topics_or_is_warned(self):
        self.load("bug", self.rows, "--until-end")
        renames = [word for name in ("alerts", "hours", "totals") for word in ("--topic", f"{name}={name}-2")]
        self.run_program("fixed", "--application-id", "shop-2", "--until-end", *renames)
        self.assertEqual(self.stderr, "")
        self.assertEqual(self.lines("fixed", "--application-id", "shop-2", "--replay", "--compare", *renames), [])
        self.assertEqual(self.lines("bug", "--replay", "--compare"), [])
        self.run_program("fixed", "--application-id", "shop-3", "--until-end", *renames[:4])
        self.assertIn("application shop also writes to topic totals,", self.stderr)
        self.assertIn("application shop-2 also writes to topic hours-2,", self.stderr)

    def test_an_input_is_renamed_and_outputs_are_swapped(self):
        self.load("fixed", self.rows, "--topic", "sales=archive")
        swapped = self.lines("fixed", "--replay", "--topic", "sales=archive", "--topic", "hours=totals", "--topic",
                             "totals=hours")
        names = {"hours": "totals", "totals": "hours", "alerts": "alerts"}
        self.assertCountEqual([names[line.split("\t")[0]] + line[line.index("\t"):] for line in swapped],
                              results(self.rows))

    def test_a_paced_load_sends_no_record_early(self):
        self.load("fixed", self.rows, "--speed", "3700", "--until-end")  # a record every 10 ms
        records = self.weir("consume", "sales", "-o", "json").splitlines()
        times = sorted(int(json.loads(line)["timestamp"]) for line in records)
        self.assertEqual(len(times), 100)
        self.assertGreaterEqual(times[-1] - times[0], 900)
        self.assertEqual(self.lines("weir", "state", "scan", "shop", "totals"),
                         [f"{shop}\t{cents}" for shop, (cents, _) in sorted(totals(self.rows).items())])
        self.assert_fails(2, "--speed needs event times", program="count_words",
                          arguments=("--load", "-", "--speed", "2"))

    def test_a_paced_load_keeps_time_order_across_partitions(self):
        rows = [{"room": f"room {i % 7}", "celsius": i % 30, "at": iso(900 * i)} for i in range(2000)]
        self.run_program("temperatures", "--load", self.file(rows), "--key", "room", "--partitions", "4",
                         "--speed", "3000000", "--finish")
        self.assertNotIn("late", self.stderr)
        stored = self.lines("weir", "consume", "hourly-maxima")
        self.assertEqual(len(stored), len({(row["room"], hour_of(row)) for row in rows}))

    def test_the_advice_after_a_change_of_input_names_an_option_of_the_program(self):
        self.load("fixed", self.rows, "--until-end")
        self.load("fixed", sales(100, 10), "--topic", "sales=archive", "--until-end")
        self.assertIn("choose another --application-id and rename the outputs with --topic", self.stderr)


class RenamedTopics(ShopCase):
    def setUp(self):
        super().setUp()
        for topic in ("payments", "returns", "requests", "out", "chosen", "chosen-2", "letters-2"):
            self.weir("topic", "create", topic, "--config", "retention.ms=-1")
        for topic, value in (("payments", "100"), ("returns", "30"), ("requests", "good"), ("requests", "bad")):
            self.produce(topic, value)

    def produce(self, topic, value):
        self.weir("produce", topic, "--input-format", "json", stdin=json.dumps({"key": "ann", "value": value}).encode())

    def values(self, topic):
        return sorted(self.lines("weir", "consume", topic))

    def test_no_original_is_written_and_functions_see_its_name(self):
        renames = [word for name in ("out", "chosen", "replies", "requests.dlq")
                   for word in ("--topic", f"{name}={name}-2")]
        self.run_program("ledger", "--until-end", "--topic", "refunds=returns", *renames)
        self.assertEqual([self.values(topic) for topic in ("out", "chosen")], [[], []])
        self.assertEqual([self.values(topic) for topic in ("out-2", "chosen-2", "replies-2", "requests.dlq-2")],
                         [["100", "100", "30"], ["30"], ["reply"], ["bad"]])
        self.assertEqual(self.lines("weir", "state", "scan", "shop", "balances"), ["ann\t70"])
        for topic in ("replies", "requests.dlq"):
            self.weir("topic", "describe", topic, code=3)

    def test_a_timestamp_function_sees_the_original_name_at_the_end_of_a_range(self):
        store = ("ledger", "--replay", "--run-lanes", "--topic", "refunds=returns", "--print-store", "balances",
                 "--allow-loss", "dead_letter")
        self.assertEqual(self.lines(*store, "--to-time", "1500"), ["ann\t100"])
        self.assertEqual(self.lines(*store, "--to-time", "2500"), ["ann\t70"])

    def test_a_dead_letter_names_the_topic_that_was_read(self):
        self.produce("returns", "many")
        self.run_program("ledger", "--until-end", "--topic", "refunds=returns", "--topic", "letters=letters-2",
                         "--config", "errors.dead.letter.queue.topic.name=letters",
                         "--config", "processing.exception.handler=continue")
        self.assertEqual(self.values("letters-2"), ["bad", "many"])
        letters = self.weir("consume", "letters-2", "-o", "json").decode()
        self.assertIn('"returns"', letters)
        self.assertNotIn("refunds", letters)
        self.weir("topic", "describe", "letters", code=3)


class Resets(ShopCase):
    def produce(self, topic, value, time):
        seconds = int(datetime.datetime.fromisoformat(time).timestamp())
        record = {"key": "ann", "value": value, "timestamp": seconds * 1000}
        self.weir("produce", topic, "--input-format", "json", stdin=json.dumps(record).encode())

    def test_a_table_is_read_from_its_start(self):
        for topic in ("plans", "events"):
            self.weir("topic", "create", topic, "--config", "retention.ms=-1")
        self.produce("plans", "gold", "2026-03-01T00:00:00Z")
        self.produce("events", "skipped", "2026-03-01T12:00:00Z")
        self.produce("events", "login", "2026-03-02T12:00:00Z")
        self.run_program("join", "--until-end")
        self.weir("app", "reset", "shop", "--to-time", "2026-03-02", "--execute")
        self.assertIn("--to-time compares the timestamps that the records have in the log", self.stderr)
        self.assertIn("topic plans is a table, and is read from its start", self.stderr)
        self.assertNotIn("warning", self.stderr)
        self.run_program("join", "--until-end")
        self.assertEqual([json.loads(line)["value"] for line in self.weir("consume", "out", "-o", "json").splitlines()],
                         ["gold"] * 3)

    def test_incomplete_results_are_named(self):
        self.run_program("fixed", "--load", self.file(sales(0, 100)), "--until-end")
        self.weir("app", "reset", "shop")
        self.assertNotIn("warning", self.stderr)
        self.weir("app", "reset", "shop", "--to-time", iso(1800))
        self.assertIn("the event times of topic sales are in its payloads", self.stderr)
        incomplete = "so the state of hours, totals and the results in hours, totals will be incomplete"
        self.weir("app", "reset", "shop", "--to-offset", "10")
        self.assertIn("the records of sales-0 before offset 10 are skipped, " + incomplete, self.stderr)
        self.weir("topic", "delete-records", "sales", "--partition", "0", "--before", "90")
        self.weir("app", "reset", "shop")
        self.assertIn("the records of sales-0 before offset 90 have been removed, " + incomplete, self.stderr)
        self.assertIn("add --execute --accept-loss", self.stderr)

    def test_state_is_not_replaced_by_one_that_lacks_deleted_input(self):
        self.run_program("fixed", "--load", self.file(sales(0, 100)), "--until-end")
        self.weir("topic", "delete-records", "sales", "--partition", "0", "--before", "90")
        topics = self.weir("topic", "list")
        for target in ((), ("--to-time", "2020-01-01")):
            self.assert_fails(1, "offsets 0 to 89 of sales-0 were deleted", "--accept-loss",
                              arguments=("app", "reset", "shop", *target, "--execute"))
        self.assertEqual(self.weir("topic", "list"), topics)
        self.weir("app", "reset", "shop", "--execute", "--accept-loss")
        self.run_program("fixed", "--until-end")
        self.weir("app", "reset", "shop", "--execute")  # this state has never had those records


class Tombstones(ShopCase):
    def put(self, topic, key, value):
        self.weir("produce", topic, "--input-format", "json", stdin=json.dumps({"key": key, "value": value}).encode())

    def change_plans(self, *rows):
        for row in rows:
            self.put("plans", *row)
            self.weir("topic", "compact", "plans")

    def join(self, is_remote, *options, code=0):
        if not is_remote:
            self.run_program("join", "--until-end", *options, code=code)
            return
        serve = self.command("weir", "serve", "--listen", "127.0.0.1:0")
        with subprocess.Popen(serve, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
            try:
                remote = ("--bootstrap-server", server.stdout.readline().split()[-1], "--state-dir", self.folder)
                done = subprocess.run([os.path.join(BIN, "replay_program"), "join", "--until-end", *remote, *options],
                                      capture_output=True, text=True, timeout=TIMEOUT, check=False)
            finally:
                server.terminate()
        self.stderr = done.stderr
        self.assertEqual(done.returncode, code, self.stderr)

    def check(self, is_remote):
        self.weir("topic", "create", "plans", "--config", "cleanup.policy=compact", "--config", "delete.retention.ms=0",
                  "--config", "segment.bytes=100")
        self.weir("topic", "create", "events")
        self.change_plans(("cy", "old"), ("cy", None), ("ann", "gold"), ("bob", "gold"))
        self.join(is_remote)
        self.change_plans(("bob", "iron"), ("bob", "lead"), ("dan", "gold"))  # nothing is lost
        self.join(is_remote)
        self.change_plans(("ann", None), ("bob", "tin"), ("dan", "tin"))
        self.put("events", "ann", "login")
        self.join(is_remote, code=1)
        self.assertRegex(self.stderr, "compaction removed tombstones .* plans-0 .*weir.upgrade.accept=loss:plans")
        self.assertEqual(self.weir("consume", "out"), b"")
        self.join(is_remote, "--config", "weir.upgrade.accept=loss:plans")
        self.change_plans(("bob", "iron"), ("bob", "lead"), ("dan", "gold"))
        self.join(is_remote)

    def test_an_unread_tombstone_that_was_removed_stops_the_start(self):
        self.check(is_remote=False)

    def test_the_same_through_a_server_which_reports_no_horizon(self):
        self.check(is_remote=True)
