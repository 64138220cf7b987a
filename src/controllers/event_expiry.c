/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that deletes Events an hour after they happened last.
 */
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/object_doc.h"

enum { LIFE_SECONDS = 3600, MS_PER_S = 1000 };

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_EVENT) { /* Also one that went: nobody waits for its end. */
        reactor_touch(touch, change_key(change));
    }
}

/* Whichever of its times is the latest. */
static int64_t last_seen(const struct doc *event)
{
    static const char *const paths[] = {"metadata.creationTimestamp", "eventTime", "firstTimestamp",
        "lastTimestamp", "series.lastObservedTime"};
    int64_t last = 0;

    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        const struct doc *found = tree_at(event, paths[i]);
        int64_t seconds =
            found != NULL && found->type == DOC_STRING ? lookup_seconds(doc_bytes(found)) : 0;
        last = seconds > last ? seconds : last;
    }
    return last;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key;
    const struct object *object;
    struct doc event;
    uint64_t end_ms;
    enum err err = object_key_decode(input->key, &key);

    if (err == ERR_OK) {
        err = lookup_object(input, &key, &event, &object);
    }
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    end_ms = (uint64_t)(last_seen(&event) + LIFE_SECONDS) * MS_PER_S;
    if (input->now_ms < end_ms) {
        out_reaction->again_ms = end_ms;
        return ERR_OK;
    }
    return reaction_decide(out_reaction, DECISION_DELETE, object_doc_kind(&key), event);
}

const struct reactor event_expiry_reactor = {.name = "event-ttl-controller",
    .version = 1,
    .simulation = REACTOR_SKIPPED,
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
