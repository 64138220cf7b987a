/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/crew_mail.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "controllers/crew_impl.h"

/* A queued log entry with its changes, or a heartbeat of one object at `at_ms`. */
struct update {
    struct crew_letter letter;
    uint64_t index;
    uint64_t at_ms;
    uint32_t count;
    bool is_stale; /* It precedes a change of leadership, and only starts timers. */
    struct change changes[];
};

void crew_mail_init(struct crew_mail *mail)
{
    *mail = (struct crew_mail){0};
    list_init(&mail->letters);
}

bool crew_mail_is_empty(const struct crew_mail *mail)
{
    return list_is_empty(&mail->letters) && !mail->is_ended && !mail->is_begun && !mail->is_lossy;
}

bool crew_mail_can_wait(const struct crew_mail *mail)
{
    return !mail->is_urgent && !mail->is_ended && !mail->is_begun && !mail->is_lossy &&
           mail->changes_count <= CREW_MAIL_WAITING_MAX;
}

void crew_mail_take(struct crew_mail *mail, struct crew_mail *from)
{
    CHECK(crew_mail_is_empty(mail));
    *mail = *from;
    if (list_is_empty(&from->letters)) {
        list_init(&mail->letters);
    } else {
        mail->letters.next->prev = mail->letters.prev->next = &mail->letters;
    }
    crew_mail_init(from);
}

/* -- Queueing ---------------------------------------------------------------------------------- */

static void destroy_update(struct update *update)
{
    for (uint32_t i = 0; i < update->count; i++) {
        object_unref(update->changes[i].before);
        object_unref(update->changes[i].after);
    }
    free(update);
}

static void mark_stale(struct crew_mail *mail)
{
    for (struct list *link = mail->letters.next; link != &mail->letters; link = link->next) {
        struct crew_letter *letter = LIST_ITEM(link, struct crew_letter, link);

        if (letter->kind != CREW_LETTER_ANSWER) {
            LIST_ITEM(letter, struct update, letter)->is_stale = true;
        }
    }
}

void crew_mail_begin(struct crew_mail *mail)
{
    mark_stale(mail);
    mail->is_begun = true;
}

void crew_mail_end(struct crew_mail *mail)
{
    mark_stale(mail);
    mail->is_begun = false;
    mail->is_ended = true;
}

/* Returns NULL if out of memory. */
static struct update *add_update(struct crew_mail *mail, enum crew_letter_kind kind,
    const struct change *changes, uint32_t count)
{
    struct update *update = malloc(sizeof *update + count * sizeof *changes);

    if (update == NULL) {
        return NULL;
    }
    *update = (struct update){.letter = {.kind = kind}, .count = count};
    for (uint32_t i = 0; i < count; i++) {
        update->changes[i] = changes[i];
        if (changes[i].before != NULL) {
            (void)object_ref(changes[i].before);
        }
        if (changes[i].after != NULL) {
            (void)object_ref(changes[i].after);
        }
    }
    list_push_back(&mail->letters, &update->letter.link);
    return update;
}

static bool is_event_write(const struct change *change)
{
    struct object_key key;

    return change->after != NULL && object_key_decode(change_key(change), &key) == ERR_OK &&
           key.group.size == 0 && text_is(key.resource, "events");
}

void crew_mail_applied(struct crew_mail *mail, const struct change_list *changes, uint64_t index)
{
    struct update *update = NULL;

    if (changes->count == 0) {
        return;
    }
    if (mail->changes_count < CREW_MAIL_MAX) {
        update = add_update(mail, CREW_LETTER_ENTRY, changes->items, changes->count);
    }
    if (update == NULL) {
        mail->is_lossy = true;
        return;
    }
    update->index = index;
    mail->changes_count += changes->count;
    for (uint32_t i = 0; !mail->is_urgent && i < changes->count; i++) {
        mail->is_urgent = !is_event_write(&changes->items[i]);
    }
}

void crew_mail_heard(struct crew_mail *mail, struct object *object, uint64_t at_ms)
{
    const struct change change = {.after = object};
    struct update *update = NULL;

    mail->is_urgent = true;
    if (mail->heard_count < CREW_MAIL_MAX) {
        update = add_update(mail, CREW_LETTER_HEARTBEAT, &change, 1);
    }
    if (update != NULL) {
        update->at_ms = at_ms;
        mail->heard_count++;
    }
}

void crew_mail_answered(struct crew_mail *mail, struct crew_proposal *proposal, enum err result,
    bool is_committed, uint64_t index, uint64_t now_ms)
{
    proposal->answer = (struct crew_answer){.letter = {.kind = CREW_LETTER_ANSWER},
        .result = result,
        .is_committed = is_committed,
        .index = index,
        .now_ms = now_ms};
    mail->is_urgent = true;
    list_push_back(&mail->letters, &proposal->answer.letter.link);
}

/* -- Delivery ---------------------------------------------------------------------------------- */

static void deliver_answer(struct crew_letter *letter)
{
    struct crew_answer *answer = LIST_ITEM(letter, struct crew_answer, letter);

    crew_answered(LIST_ITEM(answer, struct crew_proposal, answer), answer->result,
        answer->is_committed, answer->index, answer->now_ms);
}

static void deliver_update(struct crew_letter *letter, struct crew *crew)
{
    struct update *update = LIST_ITEM(letter, struct update, letter);

    if (letter->kind == CREW_LETTER_HEARTBEAT) {
        (update->is_stale ? crew_follow_heard : crew_heard)(
            crew, update->changes[0].after, update->at_ms);
    } else {
        const struct change_list changes = {.items = update->changes, .count = update->count};
        if (update->is_stale) {
            crew_follow_applied(crew, &changes);
        } else {
            crew_applied(crew, &changes, update->index);
        }
    }
    destroy_update(update);
}

void crew_mail_deliver(struct crew_mail *mail, struct crew *crew)
{
    struct list *link;

    if (mail->is_ended) {
        crew_end(crew);
    }
    if (mail->is_begun) {
        crew_begin(crew);
    }
    while ((link = list_pop_front(&mail->letters)) != NULL) {
        struct crew_letter *letter = LIST_ITEM(link, struct crew_letter, link);

        if (letter->kind == CREW_LETTER_ANSWER) {
            deliver_answer(letter);
        } else {
            deliver_update(letter, crew);
        }
    }
    if (mail->is_lossy) {
        crew_miss(crew);
    }
    crew_mail_init(mail);
}
