/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/findings.h"

#include <stdio.h>

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static char text[200];

static void print_line(struct bytes line)
{
    size_t size = strlen(text);

    (void)snprintf(text + size, sizeof text - size, "%.*s\n", TEXT_OF(line));
}

TEST(sections_are_printed_once)
{
    struct findings findings = {.tree = *yaml_doc_tree()};

    findings_add(&findings, FINDING_WRITE, "hidden");
    findings_add(&findings, FINDING_LOSS, "a");
    findings_add(&findings, FINDING_LOSS, "a");
    findings_add(&findings, FINDING_BLOCKER, "b");
    findings_flush(&findings, FINDING_DIFFERENCE, print_line);
    findings_flush(&findings, FINDING_WRITE, print_line);
    assert_string_equal(text, "Not carried over:\n  a\nBlockers:\n  b\n");
}
