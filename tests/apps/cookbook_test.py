"""The cookbook's programs on records that often have equal times, and on bad input."""
import collections
import pathlib
import random
import subprocess

from support import Case, wait_until

HEADER = "id,customer,product,quantity,price,at\n"
Order = collections.namedtuple("Order", "id customer product quantity price minute")


def verdicts(orders, deliveries, limit):
    stock, lines = collections.Counter(), []
    for minute in sorted({row.minute for row in orders + deliveries}):
        for delivery in (row for row in deliveries if row.minute == minute):
            stock[delivery.product] += delivery.quantity
        for number, order in ((number, row) for number, row in enumerate(orders) if row.minute == minute):
            spent = sum(row.price * row.quantity for row in orders[:number + 1]
                        if row.customer == order.customer and row.minute > minute - 60)
            fits = order.quantity <= stock[order.product]
            stock[order.product] -= order.quantity if fits else 0
            lines.append(f"{order.id}\t{'ok' if order.price else 'details'} {'ok' if spent <= limit else 'limit'} "
                         f"{'ok' if fits else 'stock'}")
    return sorted(lines)


class OrderValidation(Case):
    def setUp(self):
        super().setUp()
        rng = random.Random(1)
        orders, deliveries = ([Order(f"{kind}{number}", f"c{rng.randrange(4)}", f"p{rng.randrange(2)}",
                                     rng.randint(1, 3), rng.randrange(9), 20 * (number // 4))
                               for number in range(60)] for kind in "od")
        self.expected = verdicts(orders, deliveries, 25)
        self.files = []
        for topic, rows in (("orders", orders), ("deliveries", deliveries)):
            path = pathlib.Path(self.folder, topic + ".csv")
            path.write_text(HEADER + "".join(
                f"{','.join(map(str, row[:-1]))},2026-03-02T{row.minute // 60:02}:{row.minute % 60:02}:00Z\n"
                for row in rows))
            self.files.append(f"{topic}={path}")

    def test_on_files(self):
        output = self.run_program("order_validation", "--limit", "25", "--read", self.files[0], "--read", self.files[1])
        self.assertEqual(sorted(output.decode().splitlines()), self.expected)

    def test_the_checks_of_a_dropped_order_do_not_count_when_it_is_sent_again(self):
        orders = HEADER + "".join(f"{name},ann,p0,1,{price},2026-03-02T08:{minute}:00Z\n"
                                  for name, price, minute in (("o1", 1, "10"), ("o2", 6, "00"), ("o2", 6, "20")))
        output = self.run_program("order_validation", "--limit", "5", "--as-written", "--read", "orders=-", "--read",
                                  self.files[1], stdin=orders.encode(), code=1)
        self.assertEqual(output, b"o1\tok ok ok\no2\tok limit ok\n")

    def test_a_load_keeps_the_order_of_ties_for_a_running_service(self):
        def stored():
            return sorted(self.weir("consume", "verdicts", "--print-key").decode().splitlines())

        for topic in ("orders", "deliveries", "verdicts"):
            self.weir("topic", "create", topic, "--partitions", "4", "--config", "retention.ms=-1")
        with subprocess.Popen(self.command("order_validation", "--limit", "25"), stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(lambda: b"validation/" in subprocess.run(
                    self.command("weir", "group", "describe", "validation", "--members"), capture_output=True,
                    check=False).stdout)
                self.run_program("order_validation", "--load", self.files[0], "--load", self.files[1],
                                 "--key", "orders=id", "--key", "deliveries=id")
                wait_until(lambda: len(stored()) == len(self.expected))
            finally:
                service.terminate()
        self.assertEqual(stored(), self.expected)


class BadInput(Case):
    def embedded(self, program, text):
        return subprocess.run(self.command(program)[:1], input=text, text=True, cwd=self.folder, capture_output=True,
                              check=False)

    def test_the_order_book_names_a_bad_line(self):
        for line in "A BID 10 1", "A bid 10", "A bid 9 -5", "A bid 9 x":
            done = self.embedded("order_book", line)
            self.assertEqual(done.returncode, 1)
            self.assertIn(f"expected SYMBOL bid|ask PRICE SIZE: {line}\n", done.stderr)

    def test_a_request_without_text_leaves_the_next_one(self):
        self.assertIn("ann: booked Paris", self.embedded("chat_backend", "bob\nann to Paris\n").stdout)

    def test_a_rule_cannot_look_back_beyond_the_history(self):
        self.run_program("fraud_rules", "--read", "rules=-", "--empty-topic", "payments", code=1,
                         stdin=b"name,limit,minutes,at\nweek,100,10080,2026-03-02T08:00:00Z\n")
        self.assertIn("rule week is longer than the history", self.stderr)
