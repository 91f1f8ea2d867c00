"""Why a message had no effect, or may have had none."""


class TroupeError(Exception):
    """The base of all errors of this package.

    `outcome` is the node's word for a failure, such as "mailbox_full"; empty if no node gave one.
    `is_exception` tells that the actor's own code has thrown.
    """

    outcome = ""
    is_exception = False
    is_turned_away = False  # by a node that leaves


class NotRun(TroupeError):
    """The actor did not handle the message. It is safe to send it again."""


class NotConnected(NotRun):
    """No node answered."""


class Mistyped(NotRun):
    """The actor has no such message or field, or a value does not fit. Nothing was sent."""


class IntegerTooLarge(Mistyped, OverflowError):
    """Beyond 64 bits. Programs for asyncio catch it as an OverflowError, others as Mistyped."""


class MayHaveRun(TroupeError):
    """No answer came. The actor may have handled the message."""


class TimedOut(TroupeError, TimeoutError):
    """No result came within the `timeout` of a wait. Nothing is lost, and you can wait again."""


class Refused(TroupeError):
    """The actor handled the message and said no.

    `code` is a word such as "not_found", and `str()` the actor's reason.
    """

    def __init__(self, code: str, reason: str) -> None:
        super().__init__(reason)
        self.code = code

    def __reduce__(self) -> tuple[object, ...]:
        # Exception would call the constructor with `args`, which lack the code.
        return without_init, (type(self), *self.args), self.__dict__


def without_init(kind: type[Exception], *args: object) -> Exception:
    return kind.__new__(kind, *args)
