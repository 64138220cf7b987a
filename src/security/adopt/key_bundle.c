/* SPDX-License-Identifier: Apache-2.0 */
#include "security/adopt/key_bundle.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/text.h"
#include "base/try.h"
#include "security/pki.h"

enum { BYTES_PER_LINE = 48, MARKER_MAX = 64 };

static const char *const labels[] = {[KEY_BUNDLE_CA] = "ADOPTED CA",
    [KEY_BUNDLE_SERVICE_ACCOUNT] = "ADOPTED SERVICE ACCOUNT KEYS",
    [KEY_BUNDLE_FRONT_PROXY_CA] = "ADOPTED FRONT PROXY CA",
    [KEY_BUNDLE_FRONT_PROXY_KEY] = "ADOPTED FRONT PROXY KEY"};

static enum err append_marker(struct buffer *bundle, const char *word, const char *label)
{
    char line[MARKER_MAX];
    int size = snprintf(line, sizeof line, "-----%s %s-----\n", word, label);

    return buffer_append(bundle, line, (size_t)size);
}

static enum err append_line(struct buffer *bundle, struct bytes content)
{
    TRY(base64_encode(content, bundle));
    return buffer_append(bundle, "\n", 1);
}

enum err key_bundle_append(struct buffer *bundle, enum key_bundle_part part, struct bytes content)
{
    TRY(append_marker(bundle, "BEGIN", labels[part]));
    for (size_t at = 0; at < content.size; at += BYTES_PER_LINE) {
        size_t size = content.size - at < BYTES_PER_LINE ? content.size - at : BYTES_PER_LINE;

        TRY(append_line(bundle, bytes_of(content.base + at, size)));
    }
    return append_marker(bundle, "END", labels[part]);
}

static bool has_label(struct bytes block, const char *label)
{
    char marker[MARKER_MAX];

    snprintf(marker, sizeof marker, "-----BEGIN %s-----", label);
    return text_begins(block, marker);
}

static enum err decode_block(struct bytes block, struct buffer *out_content)
{
    struct bytes line;

    while (text_next(&block, '\n', &line)) {
        if (line.size > 0 && line.base[line.size - 1] == '\r') {
            line.size--;
        }
        if (!text_begins(line, "-----")) {
            TRY(base64_decode(line, out_content));
        }
    }
    return ERR_OK;
}

enum err key_bundle_decode(
    struct bytes bundle, enum key_bundle_part part, struct buffer *out_content, struct error *error)
{
    struct bytes block;

    while (bundle.size > 0 && pki_next(&bundle, &block)) {
        enum err err = has_label(block, labels[part]) ? decode_block(block, out_content) : ERR_OK;

        if (err != ERR_OK) {
            return error_set(
                error, err, "cannot read the block %s of ca.key: %s", labels[part], err_text(err));
        }
    }
    return ERR_OK;
}

bool key_bundle_is_part(struct bytes block)
{
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        if (has_label(block, labels[i])) {
            return true;
        }
    }
    return false;
}
