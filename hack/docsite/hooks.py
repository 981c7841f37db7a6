"""MkDocs hooks that publish the repository's Markdown files, which are written for GitHub, at their own paths."""

import os
import posixpath
import re
import subprocess
from pathlib import Path

from mkdocs.structure.files import File
from mkdocs.utils import get_relative_url

ROOT = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"
REFERENCE = "docs/reference.md"
MERMAID = "assets/mermaid.min.js"
LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#:\s]+)(?:#[^)]*)?\)")  # to another file of the repository
LIST_ITEM = re.compile(r" *(?:-|\d+\.) ")


def on_config(config):
    config.nav = [{"Home": [{"Overview": "README.md"}, {"All pages": INDEX}]}, *navigation(INDEX)]


def navigation(index):
    """Returns a section for each heading of an index, and an entry for each table row that starts with a link."""
    sections = [[]]
    for line in (ROOT / index).read_text(encoding="utf-8").splitlines():
        if heading := re.match(r"#(#+) (.*)", line):
            del sections[len(heading[1]):]
            entries = []
            sections[-1].append({heading[2]: entries})
            sections.append(entries)
        elif line.startswith("| ") and (link := LINK.match(line, 2)):
            target = resolve(index, link[2])
            sections[-1].append({link[1]: navigation(target) if target == REFERENCE else target})
    return sections[0]


def resolve(page, link):
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def on_files(files, config):
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md", "docs"]
    for path in subprocess.check_output(command, cwd=ROOT, text=True).splitlines():
        files.append(File.generated(config, path, abs_src_path=str(ROOT / path)))
    files.append(File.generated(config, MERMAID, abs_src_path=os.environ["MERMAID_JS"]))


def on_page_markdown(markdown, page, files, **_):
    def unlink_source(link):
        """The site has no source files, so a link to one becomes its path."""
        target = resolve(page.file.src_uri, link[2])
        if files.get_file_from_path(target) or not (ROOT / target).exists():
            return link[0]
        return link[1] if target in link[1] else f"{link[1]} (`{target}`)"

    return "\n".join(widen_lists(LINK.sub(unlink_source, markdown).splitlines()))


def widen_lists(lines):
    """Python-Markdown needs a blank line before a list item, and 4 spaces for each level of its content."""
    columns = []  # where the content of each open item starts
    fenced = False
    for line in lines:
        indent = len(line) - len(line.lstrip())
        while line and columns and indent < columns[-1]:
            columns.pop()
        widened = "    " * len(columns) + line[columns[-1]:] if columns else line
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced and (item := LIST_ITEM.match(line)):
            columns.append(item.end())
            yield ""
        yield widened


def on_post_page(html, page, **_):
    """The theme fetches Mermaid from a CDN unless the page has already loaded it."""
    if 'class="mermaid"' not in html:
        return html
    return html.replace("</head>", f'<script src="{get_relative_url(MERMAID, page.url)}"></script></head>', 1)
