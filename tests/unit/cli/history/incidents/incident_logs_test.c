/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/incidents/incident_logs.h"

#include "base/text.h"
#include "base/text_match.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(an_excerpt_keeps_the_line_above_a_long_stack_trace)
{
    struct tree tree = {.arena = yaml_doc_arena()};
    struct doc lines = incident_logs_excerpt(
        &tree, bytes_of_string("started\npanic: nil map\n\nz\na\nb\nc\nd\ne\nf\ng\nh\ni\n\tj\n"));

    assert_true(
        doc_is_equal(&lines, yaml_doc("['panic: nil map', a, b, c, d, e, f, g, h, i, ' j']")));
}

TEST(an_excerpt_has_no_colour_codes)
{
    struct tree tree = {.arena = yaml_doc_arena()};
    const struct doc lines = incident_logs_excerpt(
        &tree, bytes_of_string("\033[1;31mERR\033[0m no secret\033[m\n\033[2Jm\033[31"));

    assert_int_equal(lines.count, 2);
    assert_true(text_is(doc_bytes(&lines.elements[0]), "ERR no secret"));
    assert_true(text_is(doc_bytes(&lines.elements[1]), "\033[2Jm\033[31"));
}
