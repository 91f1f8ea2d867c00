"""Why a message had no effect, or may have had none."""


class TroupeError(Exception):
    """The base of all errors of this package."""


class NotRun(TroupeError):
    """The actor did not handle the message. It is safe to send it again."""


class NotConnected(NotRun):
    """No node answered."""


class MayHaveRun(TroupeError):
    """No answer came. The actor may have handled the message."""


class Refused(TroupeError):
    """The actor handled the message and said no.

    `code` is a word such as "not_found", and `str()` the actor's reason.
    """

    def __init__(self, code, reason):
        super().__init__(reason)
        self.code = code
