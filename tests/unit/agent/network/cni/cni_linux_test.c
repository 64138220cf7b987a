/* SPDX-License-Identifier: Apache-2.0 */
/* Scripts stand in for plugins that fail. tests/e2e/network/cni_test.py runs real ones. */
#include "agent/network/cni/cni_linux.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

#define NOTE "#!/bin/sh\necho $CNI_COMMAND ${0##*/} >> ${0%/*}/calls\n"

static char dir[64];
static struct cni cni;
static struct cni_retries retries;
static struct error error;
static struct pod_record pod;
static const struct cni_pod names = {"default", "web"};

static void put(const char *name, const char *text)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(folder_write(path, bytes_of_string(text), 0700, false, &error), ERR_OK);
}

static void assert_calls(const char *expected)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 4096};
    char path[128];

    (void)snprintf(path, sizeof path, "%s/calls", dir);
    assert_int_equal(folder_read(path, &text, &error), ERR_OK);
    assert_true(text_is(buffer_bytes(&text), expected));
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-cni-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(cni_init(&cni, dir, dir, dir, &error), ERR_OK);
    retries = (struct cni_retries){.round_ms = CNI_RETRY_ROUND_MS};
    pod = (struct pod_record){.pod_uid = "00000000-0000-0000-0000-00000000000a"};
    put("first", NOTE "echo '{\"ips\":[{\"address\":\"10.0.0.2/24\"}]}'\n");
    put("second", NOTE "echo '{\"ips\":[{\"address\":\"10.0.0.3/24\"}]}'\n");
    put("broken", NOTE "echo '{\"code\":11,\"msg\":\"no addresses left\"}'; exit 1\n");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    return folder_remove(dir, &error) != ERR_OK;
}

TEST_WITH(only_the_first_configuration_counts, setup, teardown)
{
    assert_int_equal(cni_check(&cni, &error), ERR_BUSY);
    put("20-b.conf", "{\"name\":\"n\",\"type\":\"first\"}");
    assert_int_equal(cni_check(&cni, &error), ERR_OK);
    put("10-a.conflist", "{");
    assert_int_equal(cni_check(&cni, &error), ERR_BUSY);
    assert_non_null(strstr(error.text, "10-a.conflist"));
}

TEST_WITH(a_pod_is_removed_in_reverse_by_the_plugins_that_added_it, setup, teardown)
{
    put("a.conflist", "{\"name\":\"n\",\"plugins\":[{\"type\":\"first\"},{\"type\":\"second\"}]}");
    assert_int_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_OK);
    assert_int_equal(pod.address, 0x0a000003);
    assert_true(cni_has_pod(&cni, pod.pod_uid));
    put("a.conflist", "{\"name\":\"n\",\"type\":\"broken\"}");
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    assert_false(cni_has_pod(&cni, pod.pod_uid));
    assert_calls("ADD first\nADD second\nDEL second\nDEL first\n");
}

TEST_WITH(a_failure_is_reported_and_does_not_hold_the_pod, setup, teardown)
{
    put("a.conflist", "{\"name\":\"n\",\"plugins\":[{\"type\":\"first\"},{\"type\":\"broken\"}]}");
    assert_int_not_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_OK);
    assert_non_null(strstr(error.text, "no addresses left"));
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    assert_false(cni_has_pod(&cni, pod.pod_uid));
    assert_calls("ADD first\nADD broken\nDEL broken\nDEL first\n");
}

TEST_WITH(a_pod_of_a_broken_plugin_is_removed_only_after_its_replacement, setup, teardown)
{
    put("a.conflist", "{\"name\":\"n\",\"type\":\"first\"}");
    assert_int_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_OK);
    put("first", NOTE "echo unauthorized >&2; exit 1\n");
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_IO);
    put("a.conflist", "{\"name\":\"n\",\"type\":\"broken\"}");
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_IO);
    assert_non_null(strstr(error.text, "unauthorized"));
    put("a.conflist", "{\"name\":\"n\",\"type\":\"second\"}");
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    assert_false(cni_has_pod(&cni, pod.pod_uid));
    put("calls", "");
    cni_retry_deletions(&cni, &retries);
    put("first", NOTE);
    cni_retry_deletions(&cni, &retries);
    cni_retry_deletions(&cni, &retries);
    assert_calls("DEL first\nDEL first\n");
}

static void fail_to_add_and_delete(void)
{
    put("a.conflist", "{\"name\":\"n\",\"type\":\"broken\"}");
    assert_int_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_IO);
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    put("calls", "");
}

TEST_WITH(a_failed_deletion_is_not_repeated_while_the_pod_is_connected, setup, teardown)
{
    fail_to_add_and_delete();
    put("a.conflist", "{\"name\":\"n\",\"type\":\"first\"}");
    assert_int_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_OK);
    cni_retry_deletions(&cni, &retries);
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    cni_retry_deletions(&cni, &retries);
    assert_calls("ADD first\nDEL first\nDEL broken\n");
}

TEST_WITH(a_slow_deletion_does_not_keep_others_from_being_repeated, setup, teardown)
{
    fail_to_add_and_delete();
    put("later", NOTE "exit 1\n");
    put("a.conflist", "{\"name\":\"n\",\"type\":\"later\"}");
    pod.pod_uid[0] = '1';
    assert_int_equal(cni_add(&cni, &names, "/none", &pod, &error), ERR_IO);
    assert_int_equal(cni_delete(&cni, pod.pod_uid, "", &error), ERR_OK);
    put("calls", "");
    retries.round_ms = 0; /* Any call uses up the round. */
    for (int i = 0; i < 3; i++) {
        cni_retry_deletions(&cni, &retries);
    }
    assert_calls("DEL broken\nDEL later\nDEL broken\n");
    put("calls", "");
    retries.round_ms = UINT32_MAX;
    cni_retry_deletions(&cni, &retries);
    assert_calls("DEL later\nDEL broken\n");
}

TEST_WITH(a_failed_deletion_is_given_up_after_a_day, setup, teardown)
{
    const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char path[256];

    fail_to_add_and_delete();
    (void)snprintf(path, sizeof path, "%s/cni/failed/%s", dir, pod.pod_uid);
    assert_int_equal(utimensat(AT_FDCWD, path, long_ago, 0), 0);
    cni_retry_deletions(&cni, &retries);
    cni_retry_deletions(&cni, &retries);
    assert_calls("DEL broken\n");
}
