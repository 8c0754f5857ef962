"""The threads that answer a lane's requests."""

import threading

from support.harness.waiting import PATIENCE, until

from ledgerfed.node.runtime.control import Stopped
from ledgerfed.transport.lanes import Answerers


def threads_named(name):
    return [thread for thread in threading.enumerate() if thread.name.startswith(name)]


def test_a_lane_without_requests_has_no_thread():
    answerers, answered = Answerers("quiet lane"), []
    for count in (1, 2):
        answerers.submit(0, lambda: answered.append("answer"))
        until(lambda count=count: len(answered) == count and not threads_named("quiet lane"))


def test_threads_and_a_senders_places_are_bounded_and_requests_keep_their_order():
    answerers, go_on, answered = Answerers("full lane", at_once=2, threads=1), threading.Event(), []

    def submit(sender, request):
        answerers.submit(sender, lambda: go_on.wait(PATIENCE) and answered.append(request))

    for sender, request in ((0, "first"), (0, "second"), (0, "one too many"), (1, "another's")):
        submit(sender, request)
    assert len(threads_named("full lane")) == 1
    go_on.set()
    until(lambda: not threads_named("full lane"))
    assert answered == ["first", "second", "another's"]


def test_an_answer_that_fails_frees_its_place_and_a_closed_lane_answers_nothing():
    answerers, answered = Answerers("failing lane", at_once=1, threads=1), []

    def stop():
        raise Stopped

    for answer in (stop, lambda: answered.append("answer")):
        answerers.submit(0, answer)
        until(lambda: not threads_named("failing lane"))
    answerers.close()
    answerers.submit(0, lambda: answered.append("late"))
    assert (answered, threads_named("failing lane")) == (["answer"], [])
