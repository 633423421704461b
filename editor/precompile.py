"""Returns Pyodide's standard library as a ZIP file, with bytecode for the modules that most programs import.

Pyodide ships only sources, and compiling them takes seconds at each start. Bytecode is larger, so the other
modules stay as they are. build.mjs runs this file in Pyodide, because bytecode depends on the version of Python.
"""

import importlib
import io
import marshal
import sys
import zipfile
from importlib.util import MAGIC_NUMBER

# Pyodide itself has imported about 200 modules by now.
COMMON_MODULES = "argparse concurrent.futures dataclasses datetime json logging queue random uuid".split()
# Flags that tell Python not to look for the source (PEP 552), and an unused hash of it.
BYTECODE_HEADER = MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)


def precompile():
    for name in COMMON_MODULES:
        importlib.import_module(name)
    imported_files = {getattr(module, "__file__", None) for module in sys.modules.values()}
    [archive] = [path for path in sys.path if path.endswith(".zip")]
    output = io.BytesIO()
    with zipfile.ZipFile(archive) as sources, zipfile.ZipFile(output, "w") as compiled:
        for name in sources.namelist():
            path = f"{archive}/{name}"
            content = sources.read(name)
            if path in imported_files:
                name += "c"
                content = BYTECODE_HEADER + marshal.dumps(compile(content, path, "exec"))
            # A ZipInfo has a fixed date, so the file keeps its hash and browsers keep their copy.
            compiled.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)
    return output.getvalue()


precompile()
