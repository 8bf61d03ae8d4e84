"""The library in a process that forks, exits, throws and closes descriptors (docs/reference/embedding.md)."""
import fcntl
import os
import shutil
import signal
import socket
import subprocess
import threading

from support import BIN, TIMEOUT, Case


class HostCase(Case):
    def start(self, *arguments):
        """Starts the host in a process group of its own, which is killed if it hangs."""
        host = self.enterContext(subprocess.Popen(
            [os.path.join(BIN, "host_program"), self.data, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, start_new_session=True))
        watchdog = threading.Timer(TIMEOUT, os.killpg, (host.pid, signal.SIGKILL))
        watchdog.start()
        self.addCleanup(watchdog.cancel)
        self.addCleanup(host.kill)
        return host

    def host(self, *arguments, code=0):
        """Runs the host to its end, and returns the lines that it printed."""
        done = subprocess.run([os.path.join(BIN, "host_program"), self.data, *arguments], capture_output=True,
                              text=True, timeout=TIMEOUT, check=False)
        self.stderr = done.stderr
        self.assertEqual(done.returncode, code, f"{arguments}\n{done.stdout}{done.stderr}")
        return done.stdout.splitlines()

    def clear(self):
        shutil.rmtree(self.data, ignore_errors=True)


class Children(HostCase):
    def test_a_signal_for_a_child_has_its_usual_effect_and_none_on_the_parent(self):
        for name, effect in (("term", "child signal 15\n"), ("int", "child exit 7\n")):
            with self.subTest(name):
                self.clear()
                host = self.start("signal-child", name)
                self.assertEqual(host.stdout.readline(), effect)
                self.weir("produce", "in", "--key-separator", "=", stdin=b"key=still running\n")
                self.assertEqual(host.stdout.readline(), "still running\n")
                host.terminate()
                self.assertEqual(host.wait(), 0)

    def test_a_child_keeps_no_lock_or_port_of_a_killed_parent(self):
        host = self.start("outlived-by-child", "killed")
        self.assertEqual(host.stdout.readline(), "running\n")
        kafka, http = host.stdout.readline().split()
        host.kill()
        host.wait()
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(tuple(http.split(":"))).close()
        self.assertEqual(self.host("count", kafka), ["count 1"])

    def test_a_child_does_not_count_as_an_attached_process(self):
        host = self.start("outlived-by-child", "attached")
        self.assertEqual(host.stdout.readline(), "running\n")
        host.stdout.readline()  # from the child
        with open(os.path.join(self.data, "log", "meta.properties"), "r+b") as marked:
            self.assertRaises(BlockingIOError, fcntl.lockf, marked, fcntl.LOCK_EX | fcntl.LOCK_NB)
            host.kill()
            host.wait()
            fcntl.lockf(marked, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def test_a_child_before_its_exec_keeps_no_lock_that_the_parent_released(self):
        self.assertEqual(self.start("outlived-by-child", "closed").wait(), 0)
        self.assertEqual(self.host("count"), ["count 1"])

    def test_the_calls_and_destructors_of_a_child_leave_the_parent_alone(self):
        for role in ("holder", "attached"):
            with self.subTest(role):
                self.clear()
                self.assertEqual(self.host("exiting-child", role), [
                    "running", "start CLOSED", "step CLOSED", "sessions CLOSED", "stop CLOSED", "close CLOSED",
                    "child exit 7", "served", "still running"])

    def test_the_clients_of_a_child_refuse_calls_and_do_not_leave_their_groups(self):
        refused = [f"{call} CLOSED" for call in (
            "send", "send_sync", "sender", "poll", "close", "new producer", "new remote producer", "new consumer",
            "new remote consumer", "new sessions", "new app")]
        self.assertEqual(self.host("child-of-clients"), [*refused, "child exit 7", "commit ok", "commit ok"])


class Functions(HostCase):
    def test_exit_keeps_its_code_and_handlers_and_loses_no_record(self):
        for place, records in (("function", 3), ("callback", 2), ("handler", 2), ("signal", 2), ("main", 2)):
            with self.subTest(place):
                self.clear()
                printed = self.host("exit-in", place, code=7)
                self.assertEqual([line for line in printed if line != "queued"], ["running", "atexit"])
                self.assertEqual("queued records are not written" in self.stderr, place == "callback")
                self.assertEqual(self.host("count")[-1], f"count {records}")

    def test_an_exception_of_any_type_is_reported(self):
        for place, line, message in (("function", "error HANDLER_THREW", "not a std::exception"),
                                     ("before_commit", "error HANDLER_THREW", "before_commit threw"),
                                     ("callback", "flush ok", "a producer's callback threw")):
            with self.subTest(place):
                self.clear()
                self.assertEqual(self.host("throw-in", place), [line])
                self.assertIn(message, self.stderr)


class LifeCycle(HostCase):
    def test_one_signal_ends_two_applications_and_the_handler_of_the_host_returns(self):
        host = self.start("two-applications")
        self.assertEqual([host.stdout.readline(), host.stdout.readline()], ["running\n"] * 2)
        host.terminate()
        self.assertEqual(host.stdout.read(), "first ok\nsecond ok\n")
        self.assertEqual(host.wait(), 7)

    def test_objects_are_destroyed_in_any_order(self):
        for order in ("spael", "leaps", "elspa", "aselp"):
            with self.subTest(order):
                self.clear()
                late = ["send CLOSED"] if order.index("l") < order.index("p") else []
                self.assertEqual(self.host("destroy", order), ["running", *late, "count 1"])

    def test_misplaced_calls_work_or_return_errors(self):
        for stepping, step in (("threads", "INVALID_REQUEST"), ("manual", "ok")):
            with self.subTest(stepping):
                self.clear()
                self.assertEqual(self.host("misplaced-calls", stepping), [
                    "early stop ok", f"step {step}", "inner start INVALID_REQUEST", "inner step INVALID_REQUEST",
                    "inner stop REQUEST_TIMED_OUT", "stop ok", "other stop ok", "restart INVALID_REQUEST"])
                self.assertEqual(self.host("count"), ["count 1"])  # it was committed, so nothing else is printed

    def test_a_handler_of_lanes_can_stop_its_application(self):
        self.assertEqual(self.host("stop-in-lanes"), ["inner stop REQUEST_TIMED_OUT", "stop ok"])

    def test_stop_keeps_its_deadline_while_another_thread_starts_the_application(self):
        self.assertEqual(self.host("stop-while-starting"), ["early stop REQUEST_TIMED_OUT", "stop ok"])

    def test_a_function_that_destroys_its_application_is_reported(self):
        self.assertEqual(self.host("destroy-in-function"), [])
        self.assertIn("destroyed by one of its own functions", self.stderr)


class Resources(HostCase):
    def test_no_file_takes_the_place_of_a_closed_standard_descriptor(self):
        for when in ("first", "later"):
            with self.subTest(when):
                self.clear()
                self.assertEqual(self.host("without-descriptors", when), ["refused /dev/null /dev/null /dev/null"])

    def test_relative_paths_do_not_follow_the_working_directory(self):
        other = os.path.join(self.folder, "other")
        os.mkdir(other)
        self.assertEqual(self.host("change-directory", other), ["moved"])
        self.assertEqual(self.host("count"), ["count 1"])
        self.clear()
        self.assertEqual(self.host("change-directory-of-sessions", other), [])
        self.assertEqual(self.host("count"), ["moved", "count 1"])
        self.assertEqual(os.listdir(other), [])

    def test_a_tight_budget_leaves_the_allocator_alone_and_a_large_release_warns(self):
        self.assertEqual(self.host("large-release"), ["count 250000", "mallopt unused", "malloc_trim unused"])
        self.assertEqual(self.stderr.count("records that wait for event-time order take half"), 1)

    def test_the_allocator_is_tuned_on_request(self):
        self.assertEqual(self.host("large-release", "tuned"), ["count 60000", "mallopt called", "malloc_trim called"])
        self.assertNotIn("records that wait for event-time order", self.stderr)
