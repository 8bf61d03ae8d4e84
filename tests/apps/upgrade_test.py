"""Changed programs and inputs, as a user of the tools and the compiler meets them."""
import json
import os
import pathlib
import shutil
import subprocess

import support

ROOT = pathlib.Path(__file__).resolve().parents[2]
SYMBOLS = "ABCDEFGH"


class Upgrade(support.Case):
    def averages(self, price, *arguments, symbols=SYMBOLS, code=0):
        rows = "".join(f"{symbol},2026-01-02,{price}\n" for symbol in symbols)
        return self.run_program("averages", "-q", "--quotes", "-", "--until-end", *arguments,
                                stdin=rows.encode(), code=code).decode().splitlines()

    def described(self):
        return json.loads(self.weir("app", "describe", "averages", "-o", "json"))

    def start_with_two_tasks(self):
        """The program would repartition its input if it first started on several partitions."""
        self.averages(0, symbols="")
        self.weir("topic", "alter", "quotes", "--partitions", "2", "--force")
        self.averages(10, "--config", "weir.upgrade.accept=split:quotes")

    def test_state_follows_growth_by_another_number(self):
        self.start_with_two_tasks()
        self.weir("topic", "alter", "quotes", "--partitions", "3", "--force")
        self.assertEqual(self.averages(20), [f"{symbol}\t15\t2" for symbol in SYMBOLS])
        self.assertEqual(self.described()["subTopologies"][0]["tasks"], 3)
        self.assertEqual(len(self.weir("state", "scan", "averages", "means").splitlines()), len(SYMBOLS))

    def test_the_tools_follow_a_grown_input_and_its_split(self):
        def check(tasks, count):
            described = self.described()
            self.assertEqual([(part["tasks"], part["tasksAfterSplit"]) for part in described["subTopologies"]],
                             [(tasks, 6)])
            self.assertEqual(len(described["tasks"]), tasks)
            self.assertEqual({row["lag"] for row in described["committedOffsets"]}, {0})
            self.assertEqual(len(self.weir("state", "scan", "averages", "means").splitlines()), len(SYMBOLS))
            for symbol in "AD":  # both are in added partitions
                row = json.loads(self.weir("state", "get", "averages", "means", symbol, "-o", "json"))
                self.assertEqual(row["value"]["decoded"][-1], count)

        self.start_with_two_tasks()
        self.weir("topic", "alter", "quotes", "--partitions", "6", "--force")
        self.assertEqual(self.averages(20), [f"{symbol}\t15\t2" for symbol in SYMBOLS])
        check(tasks=2, count=2)
        self.assertIn(b"can have 6 tasks: start it with weir.upgrade.accept=split:quotes\n",
                      self.weir("app", "describe", "averages"))
        expected = [f"{symbol}\t20\t3" for symbol in SYMBOLS]
        self.assertEqual(self.averages(30, "--config", "weir.upgrade.accept=split:quotes"), expected)
        check(tasks=6, count=3)
        self.assertNotIn(b"split:", self.weir("app", "describe", "averages"))
        self.weir("app", "reset", "averages", "--execute")
        self.assertNotIn(b"averages-", self.weir("topic", "list"))
        self.assertEqual(self.averages(0, symbols=""), expected)

    def test_describe_shows_the_lag_of_a_partition_without_a_commit(self):
        self.averages(10)
        self.weir("topic", "alter", "quotes", "--partitions", "2", "--force")
        self.weir("produce", "quotes", "--partition", "1", stdin=b"1\n2\n")
        self.assertIn(b"No committed offset: quotes-1\tLag: 2\n", self.weir("app", "describe", "averages"))

    def test_state_is_decoded_and_escaped(self):
        self.averages(10, symbols=["A", "B\x1b"])
        mean = f"[0,0,{10 * 10**18},1]"
        self.assertEqual(self.weir("state", "scan", "averages", "means").decode(), f"A\t{mean}\nB\\x1b\t{mean}\n")
        value = json.loads(self.weir("state", "get", "averages", "means", "A", "-o", "json"))["value"]
        self.assertEqual(value, {"hex": f"01{10 * 10**18:048x}{1:016x}", "decoded": json.loads(mean)})

    def test_an_application_is_protected_without_its_state_directory(self):
        self.averages(10)
        shutil.rmtree(os.path.join(self.data, "state"))
        self.weir("group", "delete", "averages", code=2)
        self.assertIn("weir app reset averages", self.stderr)
        self.weir("topic", "delete", "quotes")
        self.assertEqual(self.stderr.count("application averages uses quotes as its input"), 1)

    def test_the_proposed_reset_works_without_a_state_directory(self):
        self.word_count("--text", "-", "--application-id", "app", stdin=b"a b a\n")
        shutil.rmtree(os.path.join(self.data, "state"))
        described = json.loads(self.weir("app", "describe", "app", "-o", "json"))
        self.assertEqual({row["lag"] for row in described["committedOffsets"]}, {0})
        self.averages(10, "--application-id", "app", symbols="", code=2)
        self.assertIn("store counts: the program no longer uses this state", self.stderr)
        self.assertIn("`weir app reset app --execute`", self.stderr)
        self.weir("app", "reset", "app", "--execute")
        self.assertEqual(self.averages(10, "--application-id", "app", symbols="A"), ["A\t10\t1"])


class SerdeCompilation(support.Case):
    def compile(self, source):
        compiler = next(filter(shutil.which, (os.environ.get("CXX", "c++"), "g++", "clang++")))
        includes = [f"-I{ROOT / part / 'include'}" for part in ("runtime", "state", "operators")]
        return subprocess.run([compiler, "-std=c++23", "-fsyntax-only", *includes, "-xc++", "-"], input=source,
                              capture_output=True, text=True, check=False, env={**os.environ, "LC_ALL": "C"}).stderr

    def test_each_missing_serde_is_one_error_that_names_the_type(self):
        types = ["InTopic", "InStore", "InLanes", "InGroup", "InRepartition"]
        messages = self.compile("".join(f"struct {name} {{}};" for name in types) + """
            #include <weir/operators/stream_builder.h>
            weir::Topic<int, InTopic> topic;
            weir::KvStore<InStore, int> store;
            weir::Lanes<int, int, InLanes> lanes;
            void f(weir::Stream<int, InGroup> s) { s.group_by_key(); }
            void g(weir::Stream<int, InRepartition> s) { s.repartition(); }
        """)
        self.assertEqual(sum("error" in line and "Serde<T> is missing" in line for line in messages.splitlines()),
                         len(types), messages)
        self.assertLess(len(messages.splitlines()), 25 * len(types), messages)
        for name in types:
            self.assertIn(name, messages)

    def test_each_join_of_different_key_types_is_one_short_error(self):
        messages = self.compile("""
            #include <weir/operators/stream_builder.h>
            int add(const int& a, const int& b) { return a + b; }
            void f(weir::Stream<int, int> left, weir::Table<int, int> rows, weir::JoinWindows windows,
                   weir::Stream<short, int> stream, weir::Table<long, int> table,
                   weir::Table<std::string, int> other) {
              left.join(stream, windows, add);
              left.join(table, add);
              rows.join(other, add);
            }
        """)
        errors = [line for line in messages.splitlines() if "error:" in line]
        self.assertEqual(len(errors), 3, messages)
        for line in errors:
            self.assertIn("both sides of a join need the same key type", line)
        self.assertLess(len(messages.splitlines()), 15 * len(errors), messages)

    def test_a_wrong_function_or_member_is_explained(self):
        messages = self.compile("""
            #include <queue>
            #include <weir/operators/stream_builder.h>
            #include <weir/state/aggregate_serde.h>
            struct Bid { int cents; };
            struct Queue { std::queue<int> bids; };
            weir::KvStore<int, Queue> queues;
            void f(weir::Stream<int, Bid> bids, weir::Table<int, std::optional<Bid>> table) {
              table.to_stream().map_values([](const Bid& bid) { return bid.cents; });
              bids.group_by_key().aggregate(weir::KvStore<int, long>{"sums"}, [] { return 0L; },
                                            [](long sum, const Bid& bid) { return sum + bid.cents; });
              bids.group_by_key().reduce([](const Bid& bid) { return bid; });
            }
        """)
        for hint in ("members that all have a serde", "V is a std::optional if values can be null",
                     "the aggregate last", "a reducer takes"):
            self.assertIn(hint, messages)
        self.assertNotIn("disjunction", messages)

    def test_own_serdes_for_standard_types_take_precedence(self):
        self.assertEqual(self.compile("""
            #include <weir/operators/stream_builder.h>
            #include <weir/state/aggregate_serde.h>
            template <class T> struct Own {
              static constexpr std::string_view kName = "own";
              static void write(const T&, std::string&);
              static weir::Result<T> read(weir::ByteView);
            };
            using Time = std::chrono::system_clock::time_point;
            struct Early { bool flag; std::vector<int> numbers; };
            weir::Topic<int, Early> early;
            template <> struct weir::Serde<bool> : Own<bool> {};
            template <> struct weir::Serde<Time> : Own<Time> {};
            template <> struct weir::Serde<std::uint64_t> : Own<std::uint64_t> {};
            template <class T> struct weir::Serde<std::vector<T>> : Own<std::vector<T>> {};
            template <class A, class B> struct weir::Serde<std::map<A, B>> : Own<std::map<A, B>> {};
            template <class A, class B> struct weir::Serde<std::pair<A, B>> : Own<std::pair<A, B>> {};
            template <class... T> constexpr bool kOwn = ((weir::Serde<T>::kName == "own") && ...);
            static_assert(kOwn<bool, Time, std::uint64_t, std::vector<int>, std::map<int, int>, std::pair<int, int>>);
        """), "")
