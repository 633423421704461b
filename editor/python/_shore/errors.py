"""Reports exceptions with only the lines of the user's file, and explains what this tab lacks."""

import sys
import traceback
import types

LIBRARIES = {"confluent_kafka": "confluent-kafka", "kafka": "kafka-python"}
WAY_OUT = 'To use all of it, run the program on your machine, with "npx kafka-shore" as its cluster.'
# The sandbox would cut off the end of a longer one, which has the last exception.
MAX_TRACEBACK_LENGTH = 4000

_user_file = None


def install():
    """The filter also applies to tracebacks that the program prints or logs."""
    format_frame = traceback.StackSummary.format_frame_summary

    def format_user_frame(stack, frame, **options):
        return format_frame(stack, frame, **options) if frame.filename == _user_file else None

    traceback.StackSummary.format_frame_summary = format_user_frame


def show_only(file):
    global _user_file
    _user_file = file


def describe(error):
    """A `PythonException` of editor/src/python/types.ts."""
    frames = traceback.walk_tb(error.__traceback__)
    lines = [line for frame, line in frames if frame.f_code.co_filename == _user_file]
    message = str(error)
    if isinstance(error, SyntaxError) and error.filename == _user_file:
        lines.append(error.lineno)
        message = error.msg
    name = type(error).__name__
    # The exceptions of kafka-python begin their messages with their names.
    summary = message if name in message else ": ".join(filter(None, [name, message]))
    _explain(error)
    text = "".join(traceback.format_exception(error)).rstrip()
    if len(text) > MAX_TRACEBACK_LENGTH:
        text = f"{text[: MAX_TRACEBACK_LENGTH // 2]}\n…\n{text[-MAX_TRACEBACK_LENGTH // 2 :]}"
    is_from_kafka = _module_of(error).partition(".")[0] in LIBRARIES
    return {"summary": summary, "traceback": text, "line": lines[-1] if lines else None, "isFromKafka": is_from_kafka}


def print_thread_error(failure):
    if failure.exc_type is not SystemExit:
        print(f"Exception in thread {failure.thread.name}:", file=sys.stderr)
        print(describe(failure.exc_value)["traceback"], file=sys.stderr)


def unsupported(package, what):
    """The message for a feature of the real library that its adapter lacks."""
    return f"This tab's adapter for {LIBRARIES[package]} does not have {what}. {WAY_OUT}"


def _explain(error):
    module = ""
    if isinstance(error, ImportError):
        module = error.name or ""
        # The path of the adapter means nothing to the user.
        error.msg = error.msg and str(error.msg).removesuffix(f" ({error.path})")
    elif isinstance(error, AttributeError):
        module = _module_of(error.obj)
    package = module.partition(".")[0]
    if package in LIBRARIES:
        error.add_note(f"This tab has an adapter with the usual parts of {LIBRARIES[package]}. {WAY_OUT}")
    elif isinstance(error, ModuleNotFoundError):
        error.add_note("A program in this tab can import confluent_kafka, kafka and the standard library.")


def _module_of(value):
    if isinstance(value, types.ModuleType):
        return value.__name__
    return (value if isinstance(value, type) else type(value)).__module__
