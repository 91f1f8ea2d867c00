"""Workers with the jobs of a real node: their context, their end, and their keys."""

import asyncio
import ctypes
import functools
import multiprocessing
import os
import queue
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import troupe
from test_client import BIN, Node, own_address
from troupe import protocol, work_plan

LONG_S = 60


def eventually(condition):
    end = time.monotonic() + LONG_S
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError("the condition never held")
        time.sleep(0.02)
    return value


class WithSender(unittest.TestCase):
    """Each test has a name to work for, and a sender of jobs."""

    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.address = own_address().replace("17400", "17430")
        cls.node = Node(cls.folder, cls.address, program="python-job-sender")
        cls.addClassCleanup(cls.node.kill)

    def setUp(self):
        self.name = self._testMethodName
        self.cluster = self.enterContext(troupe.Client(self.address))
        self.pool = self.enterContext(ThreadPoolExecutor(8))
        for module in (work_plan, troupe.worker, troupe.async_worker):
            self.enterContext(patch.object(module, "SIGN_S", 0.05))
        self.enterContext(patch.object(troupe.place_steps, "HANDOVER_S", 0.05))

    def work(self, **handlers):
        worker = troupe.Client(self.address)
        ended = self.pool.submit(worker.work, self.name, **handlers)
        self.addCleanup(ended.result, LONG_S)
        self.addCleanup(worker.finish_work)
        return worker

    def start(self, program, **options):
        start = f"import troupe\nname = '{self.name}'\n"
        start += f"cluster = troupe.Client('{self.address}')\n"
        line = [sys.executable, "-u", "-c", start + program]
        process = self.enterContext(
            subprocess.Popen(line, stdout=subprocess.PIPE, text=True, **options)
        )
        self.addCleanup(process.kill)
        return process

    def gate(self):
        """An event that is set at the end of the test, before its workers finish."""
        gate = threading.Event()
        self.addCleanup(gate.set)
        return gate

    def order(self, text, sender="", **options):
        fields = {"to": self.name, "text": text, **options}
        self.cluster.ask(f"sender/{self.name}{sender}", "Order", fields, LONG_S)

    def cancel(self, text):
        self.cluster.ask(f"sender/{self.name}", "Cancel", {"text": text}, LONG_S)

    def end_of(self, text):
        ask = functools.partial(self.cluster.ask, f"sender/{self.name}", "Ends", timeout=LONG_S)
        return eventually(lambda: ask().get(text))

    def await_why(self, text):
        def says_it():
            try:
                return (
                    text
                    in self.cluster.ask(protocol.CONTROL, "Why", {"name": self.name})["verdict"]
                )
            except troupe.TroupeError:
                return False

        eventually(says_it)


class FurtherKeyTest(WithSender):
    def test_a_reply_waits_if_a_further_key_may_be_its_missing_field(self):
        sender = f"sender/{self.name}"
        self.work(Draw=lambda _: {"link": "cat.png", "error": ""})
        self.await_why("1 worker")  # or the first failure is the lack of a worker
        self.cluster.ask(sender, "OrderDrawing", {"to": self.name}, LONG_S)
        why = functools.partial(self.cluster.ask, protocol.CONTROL, "Why", {"name": sender})
        failure = eventually(lambda: "".join(one["failure"] for one in why()["deliveries"]))
        self.assertIn("got the unknown field 'link'", failure)
        self.assertEqual(self.cluster.ask(sender, "Ends", timeout=LONG_S), {})

    def test_any_other_further_key_of_a_reply_is_skipped(self):
        self.work(Draw=lambda _: {"url": "cat.png", "gpu": 1})
        self.cluster.ask(f"sender/{self.name}", "OrderDrawing", {"to": self.name}, LONG_S)
        self.assertEqual(self.end_of("drawing"), "cat.png")


class ContextTest(WithSender):
    def test_knows_attempt_and_key_and_puts_a_job_off_without_using_an_attempt(self):
        seen = []

        def render(message, job):
            seen.append((job.attempt, job.key))
            if len(seen) in (1, 3):
                raise troupe.RetryAfter(0.01)
            if len(seen) == 2:
                raise ValueError("the first attempt fails")
            return "done"

        self.work(Render=render)
        self.order("cat", attempts=2)
        self.assertEqual(self.end_of("cat"), "done")
        self.assertEqual(seen, [(1, "cat"), (1, "cat"), (2, "cat"), (2, "cat")])

    def test_stops_at_the_time_limit_although_no_node_says_so(self):
        self.enterContext(patch.object(work_plan.Run, "take_answer", return_value=False))

        async def wait(message):
            await asyncio.sleep(600)

        for text, render in (("plain", lambda m, job: job.wait(600)), ("async", wait)):
            self.name += text
            self.work(Render=render)
            self.order(text, timeout="50ms", attempts=1)
            self.order("next", timeout="50ms", attempts=1)
            self.assertEqual(self.end_of("next"), "timed_out")

    def test_times_out_a_job_that_ends_late_between_two_signs(self):
        self.work(Render=lambda message, job: job.wait(0.1) or "done")
        self.order("late", timeout="20ms", attempts=1)
        self.assertEqual(self.end_of("late"), "timed_out")

    def test_times_out_a_job_that_keeps_the_gil(self):
        self.start(
            "import ctypes\ncluster.work(name, Render=lambda m: ctypes.PyDLL(None).sleep(600))"
        )
        self.order("native", timeout="1s", attempts=1)
        self.assertEqual(self.end_of("native"), "timed_out")

    def test_outlives_an_exception_without_a_text(self):
        class Mute(Exception):
            def __str__(self):
                raise RuntimeError

        def render(message, job):
            if job.attempt == 1:
                raise Mute
            return "done"

        self.work(Render=render)
        self.order("cat", attempts=2)
        self.assertEqual(self.end_of("cat"), "done")

    def test_stops_at_the_time_limit_and_at_a_cancel(self):
        begun, stopped = queue.Queue(), queue.Queue()

        def render(message, job):
            begun.put(job.key)
            stopped.put(job.wait(LONG_S) and job.stop_requested)
            return "half"

        self.work(Render=render)
        self.order("late", timeout="50ms")
        self.assertEqual(self.end_of("late"), "timed_out")
        self.order("unwanted")
        self.assertEqual([begun.get(timeout=LONG_S) for _ in range(2)], ["late", "unwanted"])
        self.cancel("unwanted")
        self.assertEqual(self.end_of("unwanted"), "cancelled")
        self.assertEqual([stopped.get(timeout=LONG_S) for _ in range(2)], [True, True])

    def test_replaces_handlers_that_ignore_a_stop_up_to_a_bound(self):
        for kind, more in (("blocking", {}), ("asyncio", {"Other": asyncio.sleep})):
            self.name += kind
            threads = []

            def render(message, threads=threads):
                threads.append(threading.current_thread())
                return "done" if message["text"] != "hang" else self.go.wait(LONG_S) and "late"

            with (
                patch.object(work_plan, "STOP_GRACE_S", 0),
                self.assertLogs("troupe", "ERROR") as logs,
            ):
                self.work(Render=render, **more)
                self.go = self.gate()
                for _ in range(work_plan.LEFT_MAX // 2):
                    self.order("hang", timeout="20ms", attempts=2)
                    self.assertEqual(self.end_of("hang"), "timed_out")
                eventually(lambda: logs.output)
            self.order("good")
            self.await_why("1 message waits")
            self.assertEqual(len(set(threads)), work_plan.LEFT_MAX)
            self.go.set()
            self.assertEqual(self.end_of("good"), "done")

    def test_a_job_with_three_left_handlers_waits_until_one_returns(self):
        for kind, more in (("blocking", {}), ("asyncio", {"Other": asyncio.sleep})):
            self.name += kind
            runs, go = [], self.gate()

            def render(message, runs=runs, go=go):
                runs.append(message["text"])
                return "done" if message["text"] != "hang" else go.wait(LONG_S) and "late"

            with patch.object(work_plan, "STOP_GRACE_S", 0), self.assertLogs("troupe") as logs:
                self.work(Render=render, **more)
                self.await_why("1 worker is connected")
                batch = self.cluster.submit(
                    self.name, "Render", {"text": "hang"}, timeout=0.1, backoff=0.2
                )
                eventually(lambda logs=logs: len(logs.output) == 3)
                eventually(lambda batch=batch: "handlers still run" in batch.progress().failure)
            self.order("good")
            self.assertEqual(self.end_of("good"), "done")
            self.assertEqual(runs, ["hang", "hang", "hang", "good"])
            go.set()
            self.assertEqual([result.reply for result in batch], ["late"])

    def test_raises_when_it_can_take_no_more_jobs(self):
        start = """
import asyncio, concurrent.futures, signal, time
from troupe import async_worker, work_plan, worker
work_plan.STOP_GRACE_S, work_plan.LEFT_MAX = 0, 2
for module in (async_worker, worker):
    module.SIGN_S, module.LEFT_MAX = 0.02, 2
signal.signal(signal.SIGTERM, print)
def block(message):
    time.sleep(600)
async def ignore(message):
    while True:
        try:
            await asyncio.sleep(600)
        except asyncio.CancelledError:
            pass
"""
        aside = "concurrent.futures.ThreadPoolExecutor().submit"
        processes = []
        for call in (
            "cluster.work(name, Render=block)",
            "cluster.work(name, Render=block, concurrency=3)",
            "cluster.work(name, Render=block, Other=ignore)",
            "cluster.work(name, Render=ignore, concurrency=2)",
            f"{aside}(cluster.work, name, Render=block, concurrency=2).result()",
        ):
            self.name += "+"
            call = call.replace("name,", "name, stuck_max=0.05,")
            processes.append((call, self.start(start + call, stderr=subprocess.PIPE)))
            for job in "abcd":
                self.order(job, timeout="20ms", attempts=1)
        for call, process in processes:
            with self.subTest(call):
                last_line = process.communicate(timeout=LONG_S)[1].splitlines()[-1]
                self.assertRegex(last_line, "TroupeError: .* can take no more jobs")
                self.assertEqual(process.returncode, 1)

    def test_ends_a_job_whose_reply_is_too_large(self):
        runs = []
        self.work(Render=lambda message: runs.append(1) or "x" * 17_000_000)
        self.order("large", attempts=0)
        self.assertEqual((self.end_of("large"), runs), ("too_large", [1]))

    def test_carries_the_largest_reply_and_cuts_a_long_error(self):
        def fail(message):
            raise troupe.Refused("not_found", "x" * 20_000_000)

        self.work(Fetch=lambda message: bytes(protocol.REPLY_BYTES_MAX - 5), Fail=fail)
        self.await_why("1 worker")
        reply = self.cluster.ask(self.name, "Fetch", timeout=LONG_S)
        self.assertEqual(len(reply), protocol.REPLY_BYTES_MAX - 5)
        with self.assertRaisesRegex(troupe.Refused, "^x{100}"):
            self.cluster.ask(self.name, "Fail", timeout=LONG_S)

    def test_runs_several_tasks_at_once_and_cancels_one(self):
        running, cancelled = set(), []

        async def render(message):
            running.add(message["text"])
            try:
                while len(running) < 3 or message["text"] == "c":
                    await asyncio.sleep(0.01)
            except asyncio.CancelledError:
                cancelled.append(message["text"])
                raise
            return "done"

        self.work(Render=render, concurrency=3)
        for text in "abc":
            self.order(text)
        self.assertEqual([self.end_of("a"), self.end_of("b")], ["done", "done"])
        self.cancel("c")
        self.assertEqual(eventually(lambda: cancelled), ["c"])


class RecallTest(WithSender):
    """A handler that ignores stops has the job "long", and the job "next" waits."""

    def begin(self, **more):
        """Returns the thread and the context of each job that begins, and the answers to signs."""
        runs, answers = {}, []
        take_answer = work_plan.Run.take_answer

        def render(message, job):
            runs[message["text"]] = (threading.current_thread(), job)
            return "done" if message["text"] != "long" else self.go.wait(LONG_S) and "late"

        def note_answer(run, answer):
            answers.append({**answer, **self.added_to_answers})
            return take_answer(run, answers[-1])

        self.added_to_answers = {}
        self.enterContext(patch.object(work_plan, "STOP_GRACE_S", 0))
        self.enterContext(patch.object(work_plan.Run, "take_answer", note_answer))
        self.work(Render=render, **more)
        self.go = self.gate()
        self.order("long")
        eventually(lambda: runs)
        self.order("next")
        return runs, answers

    def await_signs_after_the_stop(self, runs, answers):
        self.assertTrue(runs["long"][1].wait(LONG_S))
        count = len(answers)
        eventually(lambda: len(answers) > count + 3 or "next" in runs)
        self.assertNotIn("next", runs)

    def test_keeps_place_and_thread_of_a_recalled_handler(self):
        runs, answers = self.begin()
        fields = {"sender": f"sender/{self.name}", "receiver": self.name}
        self.cluster.ask(protocol.CONTROL, "Recall", fields, LONG_S)
        self.await_signs_after_the_stop(runs, answers)
        self.go.set()
        self.assertEqual((self.end_of("long"), self.end_of("next")), ("cancelled", "done"))
        self.assertIs(runs["next"][0], runs["long"][0])

    def keep_the_place_as_long_as_the_answers_say_so(self, **more):
        runs, answers = self.begin(**more)
        self.added_to_answers = {"is_stop_requested": True, "keeps_place": True}
        self.await_signs_after_the_stop(runs, answers)
        with self.assertLogs("troupe") as logs:
            self.added_to_answers = {"is_stop_requested": True, "keeps_place": False}
            eventually(lambda: "next" in runs and logs.output)
        self.assertIn("was asked to stop, and goes on", logs.output[0])

    def test_gives_up_the_place_of_a_thread_at_a_later_stop(self):
        self.keep_the_place_as_long_as_the_answers_say_so()

    def test_gives_up_the_place_of_a_task_at_a_later_stop(self):
        self.keep_the_place_as_long_as_the_answers_say_so(Other=asyncio.sleep)


class OrderTest(WithSender):
    def test_begins_urgent_jobs_first_and_lets_senders_take_turns(self):
        self.cluster.ask(protocol.CONTROL, "Work", {"name": self.name})  # starts the name
        self.await_why("no message waits")
        self.order("many", count=3)
        self.order("other", sender="2")
        self.order("urgent", rank=9)
        self.await_why("5 messages wait")
        begun = []
        self.work(Render=lambda message: begun.append(message["text"]) or "done")
        eventually(lambda: len(begun) == 5)
        self.assertEqual(begun, ["urgent", "many", "other", "many", "many"])

    def test_keeps_jobs_for_a_worker_that_has_their_function(self):
        self.work(Resize=print)
        self.order("cat")
        self.await_why("no connected worker has a function for Render")
        self.work(Render=lambda message: "done")
        self.assertEqual(self.end_of("cat"), "done")
        for _ in range(20):
            self.assertEqual(self.cluster.ask(self.name, "Render", timeout=LONG_S), "done")

    def test_uses_no_attempt_for_a_worker_that_lacks_the_function_and_names_no_types(self):
        silent = "request = troupe.work_plan.WorkPlan.request\n"
        silent += "troupe.work_plan.WorkPlan.request = lambda *all: request(*all) | {'types': []}\n"
        self.start(silent + "cluster.work(name, Resize=print)")
        self.order("cat")
        self.await_why("no connected worker has a function for Render")
        self.start(silent + "cluster.work(name, Render=lambda message: 'done')")
        self.assertEqual(self.end_of("cat"), "done")

    def test_limits_the_jobs_of_all_workers_together(self):
        self.work(Render=lambda message: go.wait(LONG_S) and "done", concurrency=3)
        self.work(Resize=print, running_jobs_max=2)
        go = self.gate()
        self.await_why("4 workers")
        for text in "abc":
            self.order(text)
        self.await_why("2 messages in hand; 1 message waits; running_jobs_max is 2")
        go.set()
        self.assertEqual([self.end_of(text) for text in "abc"], ["done"] * 3)

    def test_limits_how_many_jobs_begin_in_a_second(self):
        self.work(Render=lambda message: "done", jobs_per_second=0.001)
        self.order("cat", count=2)
        self.assertEqual(self.end_of("cat"), "done")
        self.await_why("1 message waits; jobs_per_second is 0.001")


class ExitTest(WithSender):
    """The workers are processes, because only a main thread gets signals."""

    PROGRAM = """
import asyncio, os, signal, sys, time
class Own(BaseException): pass
def fail(text):
    if text == "exit": sys.exit(0)
    if text == "interrupt": raise KeyboardInterrupt
    if text == "cancel": raise asyncio.CancelledError
    if text == "close": raise GeneratorExit
    if text == "own": raise Own
    if text == "group": raise BaseExceptionGroup("both", [SystemExit(1), Own()])
    return "done"
def blocking(message): return fail(message["text"])
async def in_task(message): return fail(message["text"])
async def in_subtask(message): return (await asyncio.gather(in_task(message)))[0]
def hang(message): print("begun"); time.sleep(600)
async def hang_in_task(message): hang(message)
"""

    def test_uses_an_attempt_for_whatever_a_handler_raises_and_goes_on(self):
        for number, handlers in enumerate(
            (
                "Render=blocking",
                "Render=blocking, concurrency=3",
                "Render=blocking, Other=in_task",
                "Render=in_task",
                "Render=in_subtask",
            )
        ):
            self.name = f"exit{number}"
            program = f"{self.PROGRAM}cluster.work(name, {handlers})"
            worker = self.start(program, stderr=subprocess.DEVNULL)
            for text in ("exit", "interrupt", "cancel", "close", "own", "group"):
                if (handlers, text) == ("Render=blocking", "interrupt"):
                    continue  # ends work(); see test_client.py
                with self.subTest(handlers=handlers, text=text):
                    self.order(text, attempts=3)
                    self.assertEqual(self.end_of(text), "attempts_used")
                    with self.assertRaises(troupe.MayHaveRun):
                        self.cluster.ask(self.name, "Render", {"text": text}, LONG_S)
                self.assertIsNone(worker.poll())
            with self.assertRaisesRegex(troupe.MayHaveRun, "SystemExit: 0"):
                self.cluster.ask(self.name, "Render", {"text": "exit"}, LONG_S)
            self.assertEqual(self.cluster.ask(self.name, "Render", {"text": ""}, LONG_S), "done")

    def end_by_signal(self, program, number):
        """Returns the exit code of a worker that gets the signal inside a handler."""
        self.name += "+"
        # A shell starts its background jobs with SIGINT ignored.
        start = f"{self.PROGRAM}signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        worker = self.start(start + program, stderr=subprocess.DEVNULL)
        self.order("cat")
        self.assertEqual(worker.stdout.readline(), "begun\n")
        worker.send_signal(number)
        return worker.wait(LONG_S)

    def test_ends_at_ctrl_c_inside_a_handler(self):
        waits = "async def wait(message): print('begun'); await asyncio.sleep(600)\n"
        for program in (
            "cluster.work(name, Render=hang)",
            waits + "cluster.work(name, Render=wait)",
            waits + "cluster.work(name, Render=lambda message: asyncio.run(wait(message)))",
            "client = troupe.AsyncClient(cluster_address)\n"
            "work = client.work(name, Render=hang_in_task)\n"
            "asyncio.new_event_loop().run_until_complete(work)",
        ):
            program = program.replace("cluster_address", repr(self.address))
            self.assertEqual(self.end_by_signal(program, signal.SIGINT), -signal.SIGINT, program)

    def test_ends_if_a_handler_answers_ctrl_c_with_an_exit(self):
        program = "def script(message):\n try: hang(message)\n"
        program += " except KeyboardInterrupt: sys.exit(7)\ncluster.work(name, Render=script)"
        self.assertEqual(self.end_by_signal(program, signal.SIGINT), 7)

    def test_ends_at_an_exit_in_the_signal_handler_of_its_program(self):
        for on_signal, render in (
            ("def end(number, frame): del number, frame; sys.exit(7)", "hang"),
            ("def end(*all): signal.signal(all[0], signal.SIG_IGN); sys.exit(7)", "hang"),
            ("def end(number, frame): sys.exit(7)", "hang_in_task"),
        ):
            program = f"{on_signal}\nsignal.signal(signal.SIGTERM, end)\n"
            program += f"cluster.work(name, Render={render})"
            self.assertEqual(self.end_by_signal(program, signal.SIGTERM), 7, program)

    def test_lets_the_forked_child_of_a_handler_exit(self):
        program = "def fork(message):\n child = os.fork() or sys.exit(7)\n"
        program += " return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])\n"
        self.start(f"{self.PROGRAM}{program}cluster.work(name, Fork=fork)")
        self.await_why("1 worker")
        self.assertEqual(self.cluster.ask(self.name, "Fork", timeout=LONG_S), 7)

    def test_cancels_its_handlers_with_itself_and_keeps_the_task_factory_of_the_program(self):
        made = []

        def factory(loop, work, **options):
            made.append(asyncio.Task(work, loop=loop, **options))
            return made[-1]

        async def main():
            begun = asyncio.Queue()

            async def render(message):
                begun.put_nowait(task := asyncio.create_task(asyncio.sleep(600)))
                await task

            asyncio.get_running_loop().set_task_factory(factory)
            async with troupe.AsyncClient(self.address) as cluster:
                works = [asyncio.create_task(cluster.work(self.name, Render=render)) for _ in "ab"]
                tasks = [await begun.get() for _ in works]
                for work in works:
                    work.cancel()
                    await asyncio.wait([work])
                await asyncio.wait(tasks)
            self.assertTrue(all(task.cancelled() and task in made for task in works + tasks))
            self.assertIs(asyncio.get_running_loop().get_task_factory(), factory)

        self.order("cat", count=2)
        asyncio.run(asyncio.wait_for(main(), LONG_S))


class SigtermTest(WithSender):
    def test_finishes_the_job_in_hand_and_returns(self):
        for kind in ("def", "async def"):
            self.name += kind[0]
            program = f"{kind} render(message): print('begun'); return input()\n"
            program += "cluster.work(name, Render=render); print('returned'); cluster.work(name)"
            worker = self.start(program, stdin=subprocess.PIPE)
            self.order("first")
            self.assertEqual(worker.stdout.readline(), "begun\n")
            self.order("second")
            worker.terminate()
            self.assertEqual(worker.communicate("done\n", LONG_S)[0], "returned\n")
            self.assertEqual((worker.returncode, self.end_of("first")), (0, "done"))
            self.await_why("1 message waits, and no worker")

    def test_stops_its_jobs_after_a_time_which_uses_no_attempt_with_free_stops(self):
        for handler in (
            "def render(m, job): job.checkpoint(7); print('begun'); job.wait(600); return 'half'",
            "def render(m, job): job.checkpoint(7); print('begun'); time.sleep(600)",
            "async def render(m, job): job.checkpoint(7); print('begun'); await asyncio.sleep(600)",
        ):
            self.name += "x"
            batch = self.cluster.submit(
                self.name, "Render", {}, attempts=1, free_stops=True, allow_unhosted=True
            )
            worker = self.start(
                f"import asyncio, time\ntroupe.work_plan.STOP_GRACE_S = 0.1\n{handler}\n"
                "cluster.work(name, Render=render, stop_after=0.1)"
            )
            self.assertEqual(worker.stdout.readline(), "begun\n")
            worker.terminate()
            self.assertEqual(worker.wait(LONG_S), 0)
            self.work(Render=lambda m, job: job.last_checkpoint)
            self.assertEqual(batch.reply(0), 7)

    def test_has_its_job_count_as_stopped_although_sigkill_follows(self):
        program = """
import signal
def render(message, job):
    signal.raise_signal(signal.SIGTERM)
    job.progress(1, 2)
    job.wait(600)
cluster.work(name, Render=render)
"""
        worker = self.start(program)
        batch = self.cluster.submit(
            self.name, "Render", {}, attempts=1, free_stops=True, wait_for_worker=True
        )
        eventually(lambda: batch.progress().progress_done)  # it came with the announcement
        worker.kill()
        self.work(Render=lambda message: "done")
        self.assertEqual(batch.reply(0), "done")

    def test_ends_the_process_with_its_main_thread(self):
        start = "import asyncio, atexit, concurrent.futures, multiprocessing, os, sys, threading\n"
        start += "troupe.process_end.GRACE_S = 0.1; atexit.register(print, 'at exit')\n"
        start += "def probe(): os.read(input_copy, 1)\ninput_copy = os.dup(0)\n"
        child = "multiprocessing.get_context('fork').Process(target=probe).start()"
        for other, handlers in (
            ("threading.Thread(target=probe).start()", ""),
            ("threading.Thread(target=probe).start()", "Render=asyncio.sleep"),
            ("pool = concurrent.futures.ThreadPoolExecutor(); pool.submit(probe)", ""),
            (child, ""),
            (f"{child}; threading.Thread(target=probe).start()", ""),
        ):
            self.name += "+"
            program = f"{start}{other}\ncluster.work(name, {handlers}); print('on'); sys.exit(7)"
            worker = self.start(program, stdin=subprocess.PIPE, stderr=subprocess.PIPE)
            self.await_why("1 worker")
            worker.terminate()
            self.assertEqual(worker.wait(LONG_S), 7, other)
            output, errors = worker.communicate(timeout=LONG_S)
            self.assertEqual(output, "on\nat exit\n")
            self.assertRegex(errors, r"\Aafter SIGTERM .* without waiting for \w.*\n\Z")

    def test_lets_the_worker_of_another_thread_finish_before_the_process_ends(self):
        program = f"""
import threading, time
troupe.process_end.GRACE_S = 0
def render(message):
    print("begun")
    threading.main_thread().join()
    time.sleep(5 * troupe.process_end.LOOK_S)
    return "done"
threading.Thread(target=threading.Event().wait).start()
other = troupe.Client("{self.address}")
threading.Thread(target=lambda: other.work(name, Render=render)).start()
cluster.work(name)"""
        worker = self.start(program, stderr=subprocess.DEVNULL)
        self.await_why("2 workers")
        self.order("cat")
        self.assertEqual(worker.stdout.readline(), "begun\n")
        worker.terminate()
        self.assertEqual((worker.wait(LONG_S), self.end_of("cat")), (0, "done"))

    def test_waits_for_other_threads_if_no_signal_has_ended_the_work(self):
        program = "import threading, time; troupe.process_end.GRACE_S = 0\n"
        program += "threading.Timer(5 * troupe.process_end.LOOK_S, print, ['late']).start()\n"
        worker = self.start(program + "cluster.finish_work(); cluster.work(name)")
        self.assertEqual(worker.communicate(timeout=LONG_S)[0], "late\n")

    def test_leaves_the_signal_to_a_program_that_handles_it(self):
        program = "import signal\n"
        program += (
            "signal.signal(signal.SIGTERM, lambda *_: print('own') or cluster.finish_work())\n"
        )
        worker = self.start(program + "cluster.work(name); print('returned')")
        self.await_why("1 worker")
        worker.terminate()
        self.assertEqual(worker.communicate(timeout=LONG_S)[0], "own\nreturned\n")

    def test_returns_although_a_left_handler_keeps_the_main_thread(self):
        program = "import time; troupe.work_plan.STOP_GRACE_S = 0\n"
        program += "cluster.work(name, Render=lambda message: time.sleep(600)); print('returned')"
        worker = self.start(program, stderr=subprocess.PIPE)
        self.order("hang", timeout="20ms")
        self.assertRegex(worker.stderr.readline(), r"\(job '.+', attempt 1\).*stop, and goes on")
        # To the main thread. One that is just starting could take a signal for the whole process,
        # and Python would then not wake the main one.
        ctypes.CDLL(None).tgkill(worker.pid, worker.pid, signal.SIGTERM)
        self.assertEqual(worker.communicate(timeout=LONG_S)[0], "returned\n")

    def test_does_not_keep_the_signal_from_child_processes(self):
        context = multiprocessing.get_context("fork")
        has_begun = context.Event()
        child = context.Process(target=lambda: has_begun.set() or time.sleep(LONG_S))
        with troupe.termination.handled():
            child.start()
        has_begun.wait(LONG_S)
        child.terminate()
        child.join()
        self.assertEqual(child.exitcode, -signal.SIGTERM)
        self.assertIs(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)


class RoleTest(unittest.TestCase):
    def keys(self, *words):
        line = [f"{BIN}/troupe", "keys", *words, "--keys", self.folder / "keys"]
        subprocess.run(line, check=True, capture_output=True)

    def test_works_only_for_its_names_and_says_why_it_gets_no_work(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        address, key = own_address().replace("17400", "17431"), f"{self.folder}/keys/gpu.key"
        self.keys("init")
        self.keys("add", "gpu", "work", "resize/*")
        self.assertRegex((self.folder / "keys/allow").read_text(), r"\n\S{40} work gpu ")
        self.addCleanup(Node(self.folder, address, f"{self.folder}/keys").kill)
        admin = self.enterContext(troupe.Client(address, keys=f"{self.folder}/keys"))
        worker = self.enterContext(troupe.Client(address, keys=key))
        with self.assertRaisesRegex(troupe.NotRun, "cannot work for 'crop'.*only work for resize/"):
            worker.work("crop")
        for name, message in (("echo", "Say"), (protocol.CONTROL, "Status")):
            with self.assertRaisesRegex(troupe.NotRun, "role work"):
                worker.ask(name, message)

        async def work():
            async with troupe.AsyncClient(address, keys=key) as cluster:
                self.addCleanup(cluster.finish_work)
                await cluster.work("resize/small", Resize=lambda message: os.getpid())

        def is_served():
            try:
                return admin.ask("resize/small", "Resize") == os.getpid()
            except troupe.TroupeError:
                return False

        self.enterContext(ThreadPoolExecutor()).submit(asyncio.run, work())
        eventually(is_served)
        with patch("troupe.outages.QUIET_S", 0), self.assertLogs("troupe") as logs:
            self.keys("revoke", "gpu")
            eventually(lambda: any("does not allow this key" in line for line in logs.output))
            self.keys("add", "gpu", "work", "resize/*")
            eventually(is_served)
        self.assertIn("is connected again", logs.output[-1])


class PlanTest(unittest.TestCase):
    def test_passes_the_context_only_to_a_parameter_that_nothing_else_fills(self):
        def passing(function):
            return functools.wraps(function)(lambda *arguments: function(*arguments))

        def annotated(message, context: "troupe.JobContext | None" = None):
            pass

        for function, wants in (
            (lambda message: 0, False),
            (lambda message, context: 0, True),
            (lambda message, quality=80: 0, False),
            (annotated, True),
            (passing(lambda message, job: 0), True),
            (passing(lambda message, database: 0), False),
            (functools.partial(lambda database, message: 0, None), False),
            (print, False),
            (dict, False),
        ):
            self.assertEqual(work_plan.wants_context(function), wants, function)

    def test_takes_annotations_that_only_a_type_checker_can_resolve(self):
        start = "" if sys.version_info >= (3, 14) else "from __future__ import annotations\n"
        names = {}
        exec(start + "def render(message: Mapping, context: JobContext | None = None): ...", names)
        self.assertTrue(work_plan.wants_context(names["render"]))

    def test_explains_wrong_options(self):
        for keywords, text in (
            ({"concurency": 2}, "no option of work"),
            ({"concurrency": 0}, "from 1 to 1024"),
            ({"running_jobs_max": 1.5}, "whole number"),
            ({"jobs_per_second": 0}, "above 0"),
            ({"silence_max": "1m"}, "number of seconds"),
            ({"stuck_max": 0}, "above 0"),
            ({"stop_after": -1}, "negative"),
            ({"stop_after": True}, "number of seconds"),
            ({"blame": "no"}, "True or False"),
        ):
            with self.assertRaisesRegex((TypeError, ValueError), text):
                work_plan.WorkPlan("name", keywords, bool)

    def test_announces_its_end_and_stops_no_job_unless_it_is_asked_to(self):
        has_ended = threading.Event()
        plan = work_plan.WorkPlan("name", {"blame": False}, has_ended.is_set)
        self.assertNotIn("is_stopping", plan.request(1, {}))
        has_ended.set()
        request = plan.request(1, {})
        self.assertEqual((request["is_stopping"], request["blame"]), (True, False))
        self.assertFalse(plan.is_overdue())

    def test_names_the_requests_for_work_that_had_no_answer(self):
        requests = work_plan.Requests()
        lost = requests.begin()["request"]
        self.assertEqual(requests.unanswered(), {"unanswered": [lost]})
        answered = requests.begin()
        self.assertEqual(answered["unanswered"], [lost])
        requests.note_answer()
        self.assertEqual(requests.unanswered(), {"unanswered": [lost]})
        self.assertNotIn(answered["request"], (0, lost))

    def test_tells_progress_and_never_the_reply_of_a_stopped_run(self):
        run = work_plan.Run({"number": 7}, None)
        run.context.progress(3, 10)
        self.assertEqual([run.sign()[f"progress_{part}"] for part in ("done", "total")], [3, 10])
        self.assertTrue(run.take_answer({"is_stop_requested": True}))
        self.assertNotIn("reply", run.result(lambda: "half"))

    def test_takes_a_place_from_a_recalled_handler_only_for_another_stop_or_at_the_end(self):
        self.enterContext(patch.object(work_plan, "STOP_GRACE_S", -1))
        recall = {"is_stop_requested": True, "keeps_place": True}
        run = work_plan.Run({"number": 7}, None)
        self.assertFalse(run.must_leave(is_finishing=True))
        self.assertTrue(run.take_answer(recall) and run.context.stop_requested)
        self.assertFalse(run.must_leave(is_finishing=False))
        self.assertTrue(run.must_leave(is_finishing=True))
        self.assertNotIn("reply", run.result(lambda: "half"))
        for answer in ({"is_stop_requested": True}, recall):
            self.assertFalse(run.take_answer(answer))  # a task is cancelled once
            self.assertTrue(run.must_leave(is_finishing=False))
