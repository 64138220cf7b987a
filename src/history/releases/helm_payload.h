/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The only decoder of the value `release` of a Helm record. That is JSON, compressed with gzip and
 * encoded in base64 (helm pkg/storage/driver/util.go).
 *
 * Owner    results belong to the arena. They are users' text.
 * Thread   any: pure functions. The caller checks that the user may read the record.
 * Limit    helm_payload_decode() reads the first HELM_PAYLOAD_READ_MAX bytes of the JSON, and cuts
 *          each text after HELM_PAYLOAD_TEXT_MAX.
 */
#ifndef HISTORY_RELEASES_HELM_PAYLOAD_H
#define HISTORY_RELEASES_HELM_PAYLOAD_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/doc.h"

#define HELM_PAYLOAD_READ_MAX (64u << 10)
#define HELM_PAYLOAD_TEXT_MAX 300

/* Any of these may be empty. */
struct helm_payload {
    struct bytes chart, chart_version, app_version;
    struct bytes description;
    /* The same, but that of a failure ends before anything that it quotes, because an error of the
     * API server may quote a Secret's values. */
    struct bytes safe_description;
};

/* Append the JSON in `record`, the document of a Secret or else a ConfigMap. ERR_MALFORMED,
 * ERR_NO_MEMORY; ERR_TOO_BIG at the limit of `json`, which then has the start of it. */
MUST_USE enum err helm_payload_unpack(
    const struct doc *record, bool is_secret, struct buffer *json);

/* Read the chart and the description. ERR_MALFORMED, ERR_NO_MEMORY. */
MUST_USE enum err helm_payload_decode(
    const struct doc *record, bool is_secret, struct arena *arena, struct helm_payload *out);

#endif
