/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/huge_pages/huge_pages.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"

#define RESOURCE_PREFIX "hugepages-"
#define MEDIUM_PREFIX "HugePages-"

void huge_pages_name(int64_t page_size, char out_name[HUGE_PAGES_NAME_MAX])
{
    struct quantity size = {.nanos = (__int128)page_size * 1000000000, .form = QUANTITY_BINARY};
    char text[QUANTITY_TEXT_MAX];
    size_t length = quantity_write(&size, text);

    (void)snprintf(out_name, HUGE_PAGES_NAME_MAX, RESOURCE_PREFIX "%.*s", (int)length, text);
}

struct runtime_huge_pages huge_pages_limits(
    const struct host_facts *host, const struct doc *spec, const struct doc *container)
{
    struct runtime_huge_pages pages = {0};
    char name[HUGE_PAGES_NAME_MAX];
    size_t count = 0;

    for (size_t i = 0; host != NULL && i < HOST_PAGE_SIZES_MAX; i++) {
        struct quantity limit = {0};

        if (host->huge_pages[i].size == 0) {
            continue;
        }
        huge_pages_name(host->huge_pages[i].page_size, name);
        if (container == NULL) {
            limit = pod_resources_of_pod(spec, "limits", name).amount;
        } else if (!pod_resources_read(
                       GET(container, Container.resources), "limits", name, &limit)) {
            (void)pod_resources_read(GET(spec, PodSpec.resources), "limits", name, &limit);
        }
        pages.page_sizes[count] = host->huge_pages[i].page_size;
        pages.limits[count++] = quantity_units(&limit);
    }
    return pages;
}

/* Parse the size after `prefix`. Returns 0 if there is none. */
static int64_t read_size(struct bytes text, const char *prefix)
{
    size_t length = strlen(prefix);
    struct quantity size;

    return text_begins(text, prefix) &&
                   quantity_parse(bytes_of(text.base + length, text.size - length), &size) == ERR_OK
               ? quantity_units(&size)
               : 0;
}

struct search {
    int64_t wanted; /* 0: any size. */
    int64_t found;
    bool has_several;
};

/* `owner` is a Container or a PodSpec; both have `resources`. */
static void search_in(struct search *search, const struct doc *owner)
{
    const struct doc *limits = GET(owner, Container.resources.limits);

    for (uint32_t i = 0; i < tree_count(limits); i++) {
        int64_t size = read_size(doc_key(&limits->members[i]), RESOURCE_PREFIX);

        if (size > 0 && (search->wanted == 0 || size == search->wanted)) {
            search->has_several =
                search->has_several || (search->found > 0 && search->found != size);
            search->found = size;
        }
    }
}

enum err huge_pages_of_medium(
    const struct doc *spec, struct bytes medium, int64_t *out_page_size, struct error *error)
{
    const struct doc *lists[] = {GET(spec, PodSpec.initContainers), GET(spec, PodSpec.containers)};
    struct search search = {.wanted = read_size(medium, MEDIUM_PREFIX)};

    if (search.wanted <= 0 && !text_is(medium, "HugePages")) {
        return error_set(error, ERR_INVALID, "medium %.*s has no valid page size", TEXT_OF(medium));
    }
    search_in(&search, spec);
    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        FOR_EACH (container, lists[k]) {
            search_in(&search, container);
        }
    }
    if (search.found == 0 || search.has_several) {
        return error_set(error, ERR_INVALID, "medium %.*s: the pod requests %s", TEXT_OF(medium),
            search.has_several ? "several sizes of huge pages" : "no such huge pages");
    }
    *out_page_size = search.found;
    return ERR_OK;
}
