"""What MkDocs adds to the pages of docs/: the navigation, the C++ reference, and linked files.

A page links to a file outside of docs/ by its relative path, which works in the repository. The
site gets a copy of each such file as a page below source/. The search also works without a server.
"""

import json
import posixpath
import re
import sys
import tempfile
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.plugins import event_priority
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).parent))
import reference  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"(?<=\]\()(?!\w+:)[^)#\s]+(?=(?:#[^)]*)?\))")
LANGUAGES = {".hpp": "cpp", ".cpp": "cpp", ".py": "python", ".yml": "yaml", ".yaml": "yaml"}
NOT_PAGES = ("docs/tools/", "docs/build", "docs/CMakeLists.txt")
THEME_SCRIPT = re.compile(r'<script src="([./]*)assets/javascripts/bundle\.')
# A page from file:// may neither fetch the index nor start a worker from a file. It may load a
# script, so this one brings both. Material 8 looks for `__search`.
SEARCH_FROM_FILES = """var __search = {index: Promise.resolve(%s)};
window.Worker = class extends Worker {
  constructor() { super(URL.createObjectURL(new Blob([%s], {type: "text/javascript"}))); }
};
"""
generated = tempfile.TemporaryDirectory()


def target_of(link: str, origin: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(origin), link))


def is_in_manual(path: str) -> bool:
    return path.startswith("docs/") and not path.startswith(NOT_PAGES)


def page_of(path: str) -> str:
    """Where a file of the repository lies in the manual."""
    if is_in_manual(path):
        return path.removeprefix("docs/")
    path = path.lstrip(".")  # MkDocs leaves out hidden folders
    return f"source/{path}" if path.endswith(".md") else f"source/{path}.md"


def relinked(text: str, origin: str) -> str:
    here = posixpath.dirname(page_of(origin)) or "."
    return LINK.sub(lambda link: posixpath.relpath(page_of(target_of(link[0], origin)), here), text)


def copy_of(path: str) -> str:
    if (ROOT / path).is_dir():
        names = sorted(each.name for each in (ROOT / path).iterdir())
        return f"# {path}/\n\n" + "".join(f"- `{name}`\n" for name in names)
    text = (ROOT / path).read_text("utf-8")
    if path.endswith(".md"):
        return relinked(text, path)
    return f"# {path}\n\n````{LANGUAGES.get(Path(path).suffix, 'text')}\n{text}````\n"


def linked_files(origins: list[str]) -> set[str]:
    """The files outside of docs/ that links lead to, also by way of other such files."""
    found = set()
    while origins:
        origin = origins.pop()
        for link in LINK.findall((ROOT / origin).read_text("utf-8")):
            path = target_of(link, origin)
            is_ours = not path.startswith(("..", "/")) and (ROOT / path).exists()
            if is_ours and not is_in_manual(path) and path not in found:
                found.add(path)
                origins += [path] if path.endswith(".md") else []
    return found


def on_config(config: MkDocsConfig) -> None:
    """Makes the navigation from the table of contents in docs/README.md: a section for each row."""
    contents = (ROOT / "docs/README.md").read_text("utf-8")
    config.nav = [{"Contents": "README.md"}]
    for section, row in re.findall(r"(?m)^\| (.*?) \| (\[.*) \|$", contents):
        links = re.findall(r"\[(.*?)\]\((.*?)\)", row)
        pages = [{title: page_of(target_of(link, "docs/README.md"))} for title, link in links]
        config.nav.append({section: pages})


def on_files(files: Files, config: MkDocsConfig) -> Files:
    written = [f"docs/{file.src_uri}" for file in files.documentation_pages()]
    index, pages = reference.make(ROOT)
    pages["reference.md"] = (ROOT / "docs/reference.md").read_text("utf-8") + index
    pages |= {page_of(path): copy_of(path) for path in linked_files([*written, "README.md"])}
    for file in list(files):
        if file.src_uri in pages or not is_in_manual(f"docs/{file.src_uri}"):
            files.remove(file)
    for name, text in pages.items():
        path = Path(generated.name, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        files.append(File(name, generated.name, config.site_dir, config.use_directory_urls))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    name = page.file.src_uri
    return markdown if name.startswith("source/") else relinked(markdown, f"docs/{name}")


def on_post_page(output: str, page: Page, config: MkDocsConfig) -> str:
    script = THEME_SCRIPT.search(output)
    if not script:
        raise PluginError(f"{page.file.src_uri} lacks the script of the theme")
    tag = f'<script src="{script[1]}search/from_files.js"><\\/script>'
    loader = f"<script>if (location.protocol === 'file:') document.write('{tag}')</script>"
    return output[: script.start()] + loader + output[script.start() :]


@event_priority(-100)  # after the search plugin has written its index
def on_post_build(config: MkDocsConfig) -> None:
    site = Path(config.site_dir)
    index = (site / "search/search_index.json").read_text("utf-8")
    (worker,) = site.glob("assets/javascripts/workers/search.*.js")
    script = SEARCH_FROM_FILES % (index, json.dumps(worker.read_text("utf-8")))
    (site / "search/from_files.js").write_text(script, "utf-8")
