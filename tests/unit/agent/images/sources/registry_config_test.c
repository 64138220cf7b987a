/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/sources/registry_config.h"

#include <stdio.h>

#include "base/auto.h"
#include "unit/unit.h"

static const char FILE_TEXT[] =
    "mirrors:\n"
    "  docker.io:\n"
    "    endpoint: ['http://a.example:5000/', b.example/hub/v2]\n"
    "    rewrite: {'^library/(.*)': 'cache/${1}-$1'}\n"
    "  '*': {endpoint: [all.example]}\n"
    "  plain.example:\n"
    "configs:\n"
    "  b.example: {auth: {username: u, password: p}, tls: {ca_file: /ca}}\n";

/* The URL, repository and CA of each endpoint. */
static const char *endpoints(const char *image, bool skips_upstream)
{
    static char text[1024];
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct registry_endpoint one;
    struct registry_config config;
    struct reference reference;
    int size = 0;

    assert_int_equal(
        registry_config_decode(bytes_of_string(FILE_TEXT), &arena, &config, NULL), ERR_OK);
    assert_int_equal(config.keyring.count, 1);
    assert_int_equal(reference_parse(bytes_of_string(image), &reference, NULL), ERR_OK);
    config.skips_upstream = skips_upstream;
    for (size_t i = 0;
         registry_config_endpoint(&config, &reference, i, &arena, &one, NULL) == ERR_OK; i++) {
        size += snprintf(text + size, sizeof text - (size_t)size, "%s %s%s;",
            one.url != NULL ? one.url : one.reference.domain, one.reference.path,
            one.tls.ca_file != NULL ? " with a CA" : "");
    }
    return text;
}

TEST(mirrors_come_before_their_registry)
{
    assert_string_equal(endpoints("web", false),
        "http://a.example:5000/v2 cache/web-web;https://b.example/hub/v2 cache/web-web with a CA;"
        "docker.io library/web;");
    assert_string_equal(endpoints("quay.io/x/y", true), "https://all.example/v2 x/y;");
    assert_string_equal(endpoints("plain.example/z", true), "plain.example z;");
}

TEST(unsupported_settings_are_refused)
{
    static const char *const cases[][2] = {
        {"mirrors: {a: {endpoints: []}}", "mirrors: a: the key \"endpoints\""},
        {"mirrors: {a: {endpoint: ['ftp://b']}}", "endpoint 1 is not a URL"},
        {"mirrors: {a: {rewrite: {'\\d': x}}}", "rewrite 1 is not"},
        {"mirrors: {a: {rewrite: {'a++++++': x}}}", "rewrite 1 is not"},
        {"mirrors: {a: {rewrite: {'(((((a+)+)+)+)+)+': x}}}", "rewrite 1 is not"},
        {"configs: {a: {auth: {identity_token: x}}}", "\"identity_token\" is not supported"},
        {"configs: {a: {tls: {cert_file: x}}}", "needed together"},
        {"configs: {'*': {auth: {username: u}}}", "every registry"},
    };
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct registry_config config;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct error error = {0};

        assert_int_equal(
            registry_config_decode(bytes_of_string(cases[i][0]), &arena, &config, &error),
            ERR_INVALID);
        assert_non_null(strstr(error.text, cases[i][1]));
    }
}
