/* SPDX-License-Identifier: Apache-2.0 */
#include "support/dns_rig.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/tree.h"

enum { MEMORY = 256 << 20, TEXT_MAX = 4096 };

void dns_rig_init(struct dns_rig *rig)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];

    *rig = (struct dns_rig){0};
    arena_init(&rig->arena, MEMORY);
    CHECK(dns_table_create(seed, CLUSTER_CONFIG_DOMAIN, &rig->table) == ERR_OK);
}

void dns_rig_deinit(struct dns_rig *rig)
{
    dns_table_destroy(&rig->table);
    arena_deinit(&rig->arena);
}

void dns_rig_set(struct dns_rig *rig, const char *yaml)
{
    struct doc *doc = arena_alloc(&rig->arena, sizeof *doc);
    struct bytes key;

    CHECK(doc != NULL);
    CHECK(doc_yaml_decode(bytes_of_string(yaml), &rig->arena, doc, NULL) == ERR_OK);
    key = text_format(&rig->arena, "%.*s/%.*s",
        TEXT_OF(tree_text(tree_at(doc, "metadata"), "namespace")),
        TEXT_OF(tree_text(tree_at(doc, "metadata"), "name")));
    CHECK((tree_is_word(tree_text(doc, "kind"), "Service")
                  ? dns_table_set_service(rig->table, key, doc)
                  : dns_table_set_slice(rig->table, key, doc)) == ERR_OK);
}

void dns_rig_drop_service(struct dns_rig *rig, const char *key)
{
    CHECK(dns_table_set_service(rig->table, bytes_of_string(key), NULL) == ERR_OK);
}

void dns_rig_drop_slice(struct dns_rig *rig, const char *key)
{
    CHECK(dns_table_set_slice(rig->table, bytes_of_string(key), NULL) == ERR_OK);
}

static int write_value(const struct dns_value *value, char *to, size_t size)
{
    static const char rest[] = ".svc." CLUSTER_CONFIG_DOMAIN;
    char address[INET6_ADDRSTRLEN];
    size_t target_size = value->target == NULL ? 0 : strlen(value->target);

    if (value->type == DNS_A || value->type == DNS_AAAA) {
        return snprintf(to, size, "%s",
            inet_ntop(value->type == DNS_A ? AF_INET : AF_INET6, value->address, address,
                sizeof address));
    }
    if (target_size >= sizeof rest &&
        strcmp(value->target + target_size - (sizeof rest - 1), rest) == 0) {
        target_size -= sizeof rest - 1;
    }
    if (value->type == DNS_SRV) {
        return snprintf(to, size, "%u:%.*s", value->number, (int)target_size, value->target);
    }
    return snprintf(
        to, size, "%s%.*s", value->type == DNS_CNAME ? "=" : "", (int)target_size, value->target);
}

const char *dns_rig_ask(struct dns_rig *rig, const char *name, enum dns_type type)
{
    static char text[TEXT_MAX];
    struct dns_question question = {.name = name, .type = (uint16_t)type};
    struct dns_answer answer;
    int size = 0;

    if (!dns_answer_find(rig->table, &question, 0, DNS_ANSWER_LINES_MAX, &rig->arena, &answer)) {
        return "elsewhere";
    }
    text[0] = '\0';
    for (uint32_t i = 0; i < answer.count && size < TEXT_MAX - DNS_TEXT_MAX; i++) {
        size += snprintf(text + size, 2, "%s", i == 0 ? "" : " ");
        size += write_value(answer.lines[i].value, text + size, DNS_TEXT_MAX);
    }
    CHECK(answer.authority.owner != NULL ||
          !dns_answer_is_below(question.name, CLUSTER_CONFIG_DOMAIN) ||
          (answer.count > 0 && answer.code != DNS_UNKNOWN));
    if (answer.code == DNS_UNKNOWN || answer.count == 0) {
        snprintf(text + size, 16, "%s%s", size > 0 ? " " : "",
            answer.code == DNS_UNKNOWN ? "NXDOMAIN" : "NODATA");
    }
    return text;
}
