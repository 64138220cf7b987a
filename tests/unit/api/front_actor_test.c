/* SPDX-License-Identifier: Apache-2.0 */
#include "api/front_actor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"

static struct arena arena;

static void make(const struct pki_identity *identity, bool is_secured, const char *source,
    struct core_actor *out_actor)
{
    arena_deinit(&arena);
    arena_init(&arena, 4096);
    assert_int_equal(front_actor_make(identity, is_secured, source, &arena, out_actor), ERR_OK);
}

static void assert_groups(const struct core_actor *actor, const char *const *groups)
{
    unsigned count = 0;

    for (; groups[count] != NULL; count++) {
        assert_true(count < actor->groups_count);
        assert_true(text_is(actor->groups[count], groups[count]));
    }
    assert_int_equal(actor->groups_count, count);
}

static void a_certificate_says_who_it_is(void **cmocka_state)
{
    static const char *const client_groups[] = {"system:nodes", "system:authenticated", NULL};
    static const char *const admin_groups[] = {
        "system:nodes", "system:masters", "system:authenticated", NULL};
    struct pki_identity identity = {.role = PKI_ROLE_CLIENT,
        .common_name = "system:node:a",
        .organizations_count = 1,
        .organizations = {"system:nodes"},
        .serial = "07"};
    struct core_actor actor;

    (void)cmocka_state;
    make(&identity, true, "10.0.0.1", &actor);
    assert_true(text_is(actor.user, "system:node:a"));
    assert_true(text_is(actor.method, "certificate"));
    assert_true(text_is(actor.credential, "07"));
    assert_true(text_is(actor.source, "10.0.0.1"));
    assert_groups(&actor, client_groups);
    identity.role = PKI_ROLE_ADMIN;
    make(&identity, true, "10.0.0.1", &actor);
    assert_groups(&actor, admin_groups);
}

static void who_shows_nothing_is_anonymous(void **cmocka_state)
{
    static const char *const groups[] = {"system:unauthenticated", NULL};
    struct pki_identity identity = {.role = PKI_ROLE_ANONYMOUS};
    struct core_actor actor;

    (void)cmocka_state;
    make(&identity, true, "", &actor);
    assert_true(text_is(actor.user, "system:anonymous"));
    assert_groups(&actor, groups);
    make(NULL, true, "", &actor);
    assert_true(text_is(actor.user, "system:anonymous"));
}

static void without_security_everybody_is_an_administrator(void **cmocka_state)
{
    static const char *const groups[] = {"system:masters", NULL};
    struct core_actor actor;

    (void)cmocka_state;
    make(NULL, false, "", &actor);
    assert_groups(&actor, groups);
}

static void an_actor_has_texts_of_its_own(void **cmocka_state)
{
    static const char *const groups[] = {"system:masters", NULL};
    char source[] = "10.0.0.1";
    struct core_actor actor;

    (void)cmocka_state;
    make(NULL, false, source, &actor);
    source[0] = 'x';
    assert_true(text_is(actor.source, "10.0.0.1"));
    assert_true(text_is(actor.user, "test"));
    assert_groups(&actor, groups);
    arena_deinit(&arena);
    assert_int_equal(front_actor_make(NULL, false, source, &arena, &actor), ERR_NO_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_certificate_says_who_it_is),
        cmocka_unit_test(who_shows_nothing_is_anonymous),
        cmocka_unit_test(without_security_everybody_is_an_administrator),
        cmocka_unit_test(an_actor_has_texts_of_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
