/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include "agent/dns/dns_cache.h"
#include "unit/unit.h"

static const uint8_t seed[SIPHASH_KEY_SIZE];

static struct dns_upstream_query ask(const char *name)
{
    return (struct dns_upstream_query){.question = {name, DNS_A}};
}

TEST(an_answer_is_cached_until_its_ttl_expires)
{
    struct dns_upstream_query question = ask("example.com");
    struct dns_upstream upstream;
    struct dns_cache *cache;

    assert_int_equal(dns_cache_create(seed, &cache), ERR_OK);
    dns_cache_put(cache, &question, bytes_of_string("yes"), 10, 1000);
    question.id = 7;
    assert_true(dns_cache_get(cache, &question, 10999, &upstream));
    assert_int_equal(upstream.age_s, 9);
    assert_true(bytes_are_equal(upstream.message, bytes_of_string("yes")));
    question.flags = DNS_WANTS_DNSSEC;
    assert_false(dns_cache_get(cache, &question, 10999, &upstream));
    question.flags = 0;
    assert_false(dns_cache_get(cache, &question, 11000, &upstream));
    dns_cache_put(cache, &question, bytes_of_string("no"), 0, 1000);
    assert_false(dns_cache_get(cache, &question, 1000, &upstream));
    dns_cache_destroy(&cache);
}

TEST(the_least_recently_used_answer_is_evicted)
{
    struct dns_upstream upstream;
    struct dns_cache *cache;
    struct dns_upstream_query question;
    char name[32];

    assert_int_equal(dns_cache_create(seed, &cache), ERR_OK);
    for (int i = 0; i <= DNS_CACHE_COUNT_MAX; i++) {
        snprintf(name, sizeof name, "%d.example.com", i);
        question = ask(name);
        dns_cache_put(cache, &question, bytes_of_string("yes"), 10, 0);
        question = ask("0.example.com");
        assert_true(dns_cache_get(cache, &question, 0, &upstream));
    }
    question = ask("1.example.com");
    assert_false(dns_cache_get(cache, &question, 0, &upstream));
    question = ask("2.example.com");
    assert_true(dns_cache_get(cache, &question, 0, &upstream));
    dns_cache_destroy(&cache);
}

TEST(large_answers_share_the_cache_size_limit)
{
    static const uint8_t large[DNS_MESSAGE_MAX];
    struct dns_upstream upstream;
    struct dns_cache *cache;
    struct dns_upstream_query question;
    char name[32];
    int count = 0;

    assert_int_equal(dns_cache_create(seed, &cache), ERR_OK);
    for (int i = 0; i < 300; i++) {
        snprintf(name, sizeof name, "%d.example.com", i);
        question = ask(name);
        dns_cache_put(cache, &question, bytes_of(large, sizeof large), 10, 0);
    }
    for (int i = 0; i < 300; i++) {
        snprintf(name, sizeof name, "%d.example.com", i);
        question = ask(name);
        count += dns_cache_get(cache, &question, 0, &upstream);
    }
    assert_int_equal(count, DNS_CACHE_SIZE_MAX / sizeof large);
    dns_cache_destroy(&cache);
}

TEST(an_unvalidated_answer_is_not_served_to_other_clients)
{
    struct dns_upstream_query question = ask("example.com");
    struct dns_upstream upstream;
    struct dns_cache *cache;

    assert_int_equal(dns_cache_create(seed, &cache), ERR_OK);
    question.flags = DNS_CHECKING_DISABLED;
    dns_cache_put(cache, &question, bytes_of_string("bogus"), 10, 1000);
    assert_true(dns_cache_get(cache, &question, 1000, &upstream));
    question.flags = 0;
    assert_false(dns_cache_get(cache, &question, 1000, &upstream));
    dns_cache_destroy(&cache);
}
