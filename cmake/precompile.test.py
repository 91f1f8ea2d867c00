"""A build goes on after an upgrade has replaced a header by one with an earlier date."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

FILES = {
    "CMakeLists.txt": f"""cmake_minimum_required(VERSION 4.4)
project(user CXX)
include("{Path(__file__).resolve().parent}/precompile.cmake")
foreach(name first second)
  add_executable(${{name}} main.cpp)
  target_include_directories(${{name}} SYSTEM PRIVATE .)
endforeach()
troupe_precompile_headers(first <outer.h>)
target_precompile_headers(second REUSE_FROM first)
""",
    "main.cpp": "int main() { return VERSION; }\n",
    "outer.h": "#include <package.h>\n",
}


class Upgrade(unittest.TestCase):
    def check(self, generator, compiler):
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="a project")))
        for name, text in FILES.items():
            (root / name).write_text(text)

        def cmake(*words):
            return subprocess.check_output(["cmake", *words], cwd=root, text=True)

        cmake("-B", "build", "-G", generator, f"-DCMAKE_CXX_COMPILER={compiler}")
        for version in 1, 2:
            (root / "package.h").write_text(f"#define VERSION {version}\n")
            os.utime(root / "package.h", (version * 1000,) * 2)
            (root / "main.cpp").touch()
            cmake("--build", "build")
            for program in "first", "second":
                self.assertEqual(subprocess.call([root / "build" / program]), version)
            self.assertNotIn("Building", cmake("--build", "build"))

    def test_with_each_build_tool_and_compiler(self):
        for generator in "Ninja", "Unix Makefiles":
            for compiler in "clang++-22", "g++":
                with self.subTest(generator=generator, compiler=compiler):
                    self.check(generator, compiler)


if __name__ == "__main__":
    unittest.main()
