"""Prints the site's navigation, which is the map in docs/README.md. Fails if a page is missing from that map."""
import json
import re
import sys
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
# These folders have a page for each alert or .proto file. In the map, the index stands for all of them.
INDEXES = ("runbooks/README.md", "api/reference/README.md")

unlisted = {str(page.relative_to(DOCS)) for page in DOCS.rglob("*.md")}


def entry(title, page):
    unlisted.discard(page)
    if page not in INDEXES:
        return {title: page}
    names = sorted({file.stem for file in (DOCS / page).parent.glob("*.md")} - {"README"})
    return {title: [{"Overview": page}] + [entry(name, page.replace("README", name)) for name in names]}


def section(text):
    """Each list item below the heading is either one link, or "Group: link, link"."""
    title, *items = text.split("\n- ")
    entries = []
    for item in items:
        links = [entry(*link) for link in re.findall(r"\[([^]]+)]\(([^)]+)\)", item)]
        entries += links if item.startswith("[") else [{item.partition(":")[0]: links}]
    return {title.strip(): entries}


sections = (DOCS / "README.md").read_text().split("\n## ")[1:]
print("nav:", json.dumps([entry("Home", "README.md"), *map(section, sections)]))
if unlisted:
    sys.exit("add these pages to the map in docs/README.md: " + ", ".join(sorted(unlisted)))
