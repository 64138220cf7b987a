/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/runtime/oci_config.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"

static const char *const NOTHING[] = {NULL};
static const char *const IMAGE_COMMAND[] = {"httpd", "-f", NULL};
static const char *const IMAGE_ENTRY[] = {"/entry", NULL};
static const char *const IMAGE_ENV[] = {"A=image", "B=image", "PATH=/bin", NULL};

struct scene {
    struct arena arena;
    struct runtime_container container;
    struct runtime_sandbox sandbox;
    struct image_config image;
    struct image_user user;
    struct oci_config config;
    struct doc doc;
    struct error error;
};

static int open_scene(void **cmocka_state)
{
    static struct scene scene;

    scene = (struct scene){.container = {.security = {.user = -1, .group = -1}},
        .image = {.user = "",
            .dir = "",
            .entry_point = NOTHING,
            .command = IMAGE_COMMAND,
            .env = IMAGE_ENV}};
    scene.config = (struct oci_config){.container = &scene.container,
        .sandbox = &scene.sandbox,
        .image = &scene.image,
        .user = &scene.user,
        .rootfs = "rootfs",
        .cgroup = "/a/b",
        .capabilities = UINT64_MAX};
    arena_init(&scene.arena, 4 << 20);
    *cmocka_state = &scene;
    return 0;
}

static int close_scene(void **cmocka_state)
{
    arena_deinit(&((struct scene *)*cmocka_state)->arena);
    return 0;
}

static enum err write_config(struct scene *scene)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    buffer_init(&text, OCI_CONFIG_SIZE_MAX);
    err = oci_config_write(&scene->config, &text, &(struct process_user){0}, &scene->error);
    if (err == ERR_OK) {
        assert_int_equal(
            doc_json_decode(buffer_bytes(&text), &scene->arena, &scene->doc, NULL), ERR_OK);
    }
    return err;
}

static bool is_at(struct scene *scene, const char *path, const char *text)
{
    const struct doc *doc = doc_lookup(&scene->doc, path);

    return doc != NULL && doc->type == DOC_STRING && text_is(doc_bytes(doc), text);
}

static bool has(struct scene *scene, const char *path, const char *text)
{
    const struct doc *list = doc_lookup(&scene->doc, path);

    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        if (text_is(doc_bytes(&list->elements[i]), text)) {
            return true;
        }
    }
    return false;
}

static void commands_and_arguments_go_together(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    static const char *const own[] = {"own", NULL};

    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "process.args.0", "httpd"));
    scene->image.entry_point = IMAGE_ENTRY;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "process.args.0", "/entry"));
    assert_true(is_at(scene, "process.args.1", "httpd"));
    scene->container.args = own;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "process.args.0", "/entry"));
    assert_true(is_at(scene, "process.args.1", "own"));
    scene->container.args = NULL;
    scene->container.command = own;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "process.args.0", "own"));
    assert_null(doc_lookup(&scene->doc, "process.args.1"));
    scene->container.command = NULL;
    scene->image.entry_point = NOTHING;
    scene->image.command = NOTHING;
    assert_int_equal(write_config(scene), ERR_INVALID);
    assert_string_equal(scene->error.text, "no command specified");
}

/* As a Secret may have them; JSON, and so the OCI runtime, knows only text. */
static void words_that_are_no_text_are_mended(void **cmocka_state)
{
    static const char *const env[] = {"KEY=p\374r", NULL};
    static const char *const args[] = {"--key=p\374r", NULL};
    struct scene *scene = *cmocka_state;

    scene->container.env = env;
    scene->container.args = args;
    scene->image.entry_point = IMAGE_ENTRY;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.env", "KEY=p\357\277\275r"));
    assert_true(has(scene, "process.args", "--key=p\357\277\275r"));
}

static void the_containers_variables_win(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    static const char *const own[] = {"B=own", "C=own", "broken", NULL};

    scene->container.env = own;
    scene->config.node_name = "node-1";
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.env", "HOSTNAME=node-1"));
    scene->sandbox.hostname = "web-0";
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.env", "A=image"));
    assert_true(has(scene, "process.env", "B=own"));
    assert_false(has(scene, "process.env", "B=image"));
    assert_true(has(scene, "process.env", "C=own"));
    assert_false(has(scene, "process.env", "broken"));
    assert_true(has(scene, "process.env", "PATH=/bin"));
    assert_true(has(scene, "process.env", "HOSTNAME=web-0"));
}

static void capabilities_are_added_and_dropped(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    static const char *const all[] = {"all", NULL};
    static const char *const some[] = {"NET_ADMIN", "SYS_TIME", "CAP_SYS_ADMIN", NULL};
    static const char *const raw[] = {"NET_RAW", NULL};

    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.capabilities.bounding", "CAP_NET_RAW"));
    assert_false(has(scene, "process.capabilities.bounding", "CAP_NET_ADMIN"));
    scene->container.security.add_capabilities = some;
    scene->container.security.drop_capabilities = raw;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.capabilities.effective", "CAP_NET_ADMIN"));
    assert_true(has(scene, "process.capabilities.permitted", "CAP_SYS_TIME"));
    assert_false(has(scene, "process.capabilities.permitted", "CAP_SYS_ADMIN"));
    assert_false(has(scene, "process.capabilities.bounding", "CAP_NET_RAW"));
    scene->container.security.drop_capabilities = all;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.capabilities.bounding", "CAP_NET_ADMIN"));
    assert_false(has(scene, "process.capabilities.bounding", "CAP_CHOWN"));
    scene->container.security.is_privileged = true;
    scene->config.capabilities = 1; /* CAP_CHOWN is all that we have. */
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "process.capabilities.bounding", "CAP_CHOWN"));
    assert_int_equal(doc_lookup(&scene->doc, "process.capabilities.bounding")->count, 1);
}

static void mounts_come_from_the_top_down(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    static const struct runtime_mount mounts[] = {
        {.source = "/c", .target = "/a/b/c", .is_read_only = true},
        {.source = "/b", .target = "/a/b", .propagation = RUNTIME_MOUNT_SLAVE},
        {.source = "/shm", .target = "/dev/shm/"}};
    const struct doc *list;

    scene->container.mounts = mounts;
    scene->container.mounts_count = 3;
    scene->config.hosts = "/pod/hosts";
    assert_int_equal(write_config(scene), ERR_OK);
    list = doc_lookup(&scene->doc, "mounts");
    assert_int_equal(list->count, 6 + 1 + 3);
    assert_true(is_at(scene, "mounts.6.destination", "/etc/hosts"));
    assert_true(is_at(scene, "mounts.7.destination", "/a/b"));
    assert_true(is_at(scene, "mounts.9.destination", "/a/b/c"));
    assert_true(has(scene, "mounts.9.options", "ro"));
    assert_false(has(scene, "mounts.6.options", "rw") || has(scene, "mounts.8.options", "rw"));
    assert_true(is_at(scene, "linux.rootfsPropagation", "rslave"));
    scene->container.mounts = &(struct runtime_mount){.source = "/c",
        .target = "/c",
        .is_read_only = true,
        .read_only_depth = RUNTIME_MOUNT_DEEP_IF_POSSIBLE};
    scene->container.mounts_count = 1;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "mounts.8.options", "ro"));
    scene->config.has_deep_read_only = true;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "mounts.8.options", "rro"));
    scene->config.has_deep_read_only = false;
    scene->container.mounts = &(struct runtime_mount){.source = "/c",
        .target = "/c",
        .is_read_only = true,
        .read_only_depth = RUNTIME_MOUNT_DEEP};
    assert_int_equal(write_config(scene), ERR_UNSUPPORTED);
    scene->container.mounts = &(struct runtime_mount){.source = "/c", .target = "relative"};
    scene->container.mounts_count = 1;
    assert_int_equal(write_config(scene), ERR_INVALID);
}

static void limits_and_namespaces_are_told(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    static const char *const sysctls[] = {"net.core.somaxconn=1024", NULL};

    scene->container.memory_max = 1 << 20;
    scene->container.cpu_shares = 512;
    scene->container.cpu_quota_us = 50000;
    scene->sandbox.netns = "/run/netns/x";
    scene->sandbox.sysctls = sysctls;
    scene->config.uts = "/pod/uts";
    scene->config.pid = "/proc/7/ns/pid";
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "linux.namespaces.1.path", "/proc/7/ns/pid"));
    assert_int_equal(doc_lookup(&scene->doc, "linux.resources.memory.limit")->integer, 1 << 20);
    assert_int_equal(doc_lookup(&scene->doc, "linux.resources.cpu.shares")->integer, 512);
    assert_int_equal(doc_lookup(&scene->doc, "linux.resources.cpu.quota")->integer, 50000);
    assert_true(is_at(scene, "linux.namespaces.2.path", "/run/netns/x"));
    assert_true(is_at(scene, "linux.namespaces.3.path", "/pod/uts"));
    assert_non_null(
        doc_get(doc_lookup(&scene->doc, "linux.sysctl"), bytes_of_string("net.core.somaxconn")));
    assert_true(is_at(scene, "linux.cgroupsPath", "/a/b"));
    assert_null(doc_lookup(&scene->doc, "linux.resources.unified"));
    scene->config.is_cgroup_v2 = scene->config.has_swap_limit = true;
    scene->container.oom_score_adj = -997;
    scene->config.oom_score_min = -500;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_non_null(doc_get(
        doc_lookup(&scene->doc, "linux.resources.unified"), bytes_of_string("memory.oom.group")));
    assert_non_null(doc_get(
        doc_lookup(&scene->doc, "linux.resources.unified"), bytes_of_string("memory.swap.max")));
    assert_int_equal(doc_lookup(&scene->doc, "process.oomScoreAdj")->integer, -500);
    assert_null(doc_lookup(&scene->doc, "linux.resources.cpu.shares"));
    assert_true(text_is(doc_bytes(doc_get(doc_lookup(&scene->doc, "linux.resources.unified"),
                            bytes_of_string("cpu.weight"))),
        "20"));
    assert_true(has(scene, "linux.maskedPaths", "/proc/kcore"));
    scene->container.security.is_proc_unmasked = true;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_null(doc_lookup(&scene->doc, "linux.maskedPaths"));
    assert_null(doc_lookup(&scene->doc, "linux.readonlyPaths"));
}

static void the_systems_list_of_calls_is_for_who_asks(void **cmocka_state)
{
    static const char *const admin[] = {"SYS_ADMIN", NULL};
    struct scene *scene = *cmocka_state;

    scene->config.architecture = "amd64";
    scene->config.kernel = "6.1.0-37-amd64";
    scene->config.seccomp = bytes_of_string(
        "{\"defaultAction\":\"SCMP_ACT_ERRNO\",\"syscalls\":[{\"names\":[\"mount\"],"
        "\"action\":\"SCMP_ACT_ALLOW\",\"includes\":{\"caps\":[\"CAP_SYS_ADMIN\"]}}]}");
    assert_int_equal(write_config(scene), ERR_OK);
    assert_null(doc_lookup(&scene->doc, "linux.seccomp"));
    scene->container.security.has_seccomp = true;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "linux.seccomp.defaultAction", "SCMP_ACT_ERRNO"));
    assert_false(has(scene, "linux.seccomp.syscalls.0.names", "mount"));
    scene->container.security.add_capabilities = admin;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "linux.seccomp.syscalls.0.names", "mount"));
    scene->config.seccomp = bytes_of_string("{}");
    assert_int_equal(write_config(scene), ERR_MALFORMED);
    assert_string_equal(scene->error.text,
        "seccompProfile RuntimeDefault: /usr/share/containers/seccomp.json: "
        "defaultAction is not a string");
    scene->container.security.is_privileged = true;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_null(doc_lookup(&scene->doc, "linux.seccomp"));
}

static enum err find_user(struct scene *scene, struct image_user *out)
{
    return oci_config_user(&scene->container.security, &scene->image,
        bytes_of_string("root:x:0:0::/:\nweb:x:33:34::/:\n"), bytes_of_string("logs:x:40:web\n"),
        out, &scene->error);
}

static void the_security_context_chooses_the_user(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;
    struct runtime_security *security = &scene->container.security;
    static const int64_t groups[] = {7, 40};
    struct image_user user;

    scene->image.user = "web";
    assert_int_equal(find_user(scene, &user), ERR_OK);
    assert_int_equal(user.uid, 33);
    security->must_be_non_root = true;
    assert_int_equal(find_user(scene, &user), ERR_FORBIDDEN);
    assert_non_null(strstr(scene->error.text, "non-numeric user (web)"));
    scene->image.user = "";
    assert_int_equal(find_user(scene, &user), ERR_FORBIDDEN);
    assert_non_null(strstr(scene->error.text, "will run as root"));
    security->user = 33;
    security->group = 99;
    security->groups = groups;
    security->groups_count = 2;
    assert_int_equal(find_user(scene, &user), ERR_OK);
    assert_int_equal(user.gid, 99);
    assert_int_equal(user.groups_count, 2);
    security->groups_count = 1;
    assert_int_equal(find_user(scene, &user), ERR_OK);
    assert_int_equal(user.groups_count, 2); /* One of them is of the image's files. */
    security->has_own_groups_alone = true;
    assert_int_equal(find_user(scene, &user), ERR_OK);
    assert_int_equal(user.groups_count, 1);
    assert_int_equal(user.groups[0], 7);
    security->user = 0;
    assert_int_equal(find_user(scene, &user), ERR_FORBIDDEN);
}

static void the_primary_group_is_also_a_supplementary_group(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    scene->user = (struct image_user){.gid = 3000, .groups = {7, 3000}, .groups_count = 2};
    assert_int_equal(write_config(scene), ERR_OK);
    assert_int_equal(doc_lookup(&scene->doc, "process.user.additionalGids")->count, 2);
    assert_int_equal(doc_lookup(&scene->doc, "process.user.additionalGids.0")->integer, 3000);
}

static void the_apparmor_profile_is_passed_on(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    assert_int_equal(write_config(scene), ERR_OK);
    assert_null(doc_lookup(&scene->doc, "process.apparmorProfile"));
    scene->config.apparmor_profile = "strict";
    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "process.apparmorProfile", "strict"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_scene, close_scene)

static void a_device_is_allowed_as_it_was_given(void **cmocka_state)
{
    static const struct oci_config_device devices[] = {
        {.path = "/disk", .is_block = true, .major = 7, .minor = 3, .is_read_only = true}};
    static const struct runtime_mount mount = {
        .source = "/srv/disk", .target = "/disk", .is_device = true};
    struct scene *scene = *cmocka_state;
    uint32_t mounts;

    assert_int_equal(write_config(scene), ERR_OK);
    mounts = doc_lookup(&scene->doc, "mounts")->count;
    scene->config.devices = devices;
    scene->config.devices_count = 1;
    scene->container.mounts = &mount;
    scene->container.mounts_count = 1;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_int_equal(doc_lookup(&scene->doc, "mounts")->count, mounts);
    assert_true(is_at(scene, "linux.devices.0.path", "/disk"));
    assert_true(is_at(scene, "linux.resources.devices.1.type", "b"));
    assert_true(is_at(scene, "linux.resources.devices.1.access", "rm"));
    scene->container.security.is_privileged = true; /* It has all of them. */
    assert_int_equal(write_config(scene), ERR_OK);
    assert_int_equal(doc_lookup(&scene->doc, "linux.resources.devices")->count, 1);
}

static void no_capability_is_inheritable_or_ambient(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    for (int i = 0; i < 2; i++) {
        scene->container.security.is_privileged = i == 1;
        assert_int_equal(write_config(scene), ERR_OK);
        assert_true(has(scene, "process.capabilities.permitted", "CAP_CHOWN"));
        assert_null(doc_lookup(&scene->doc, "process.capabilities.inheritable"));
        assert_null(doc_lookup(&scene->doc, "process.capabilities.ambient"));
    }
}

static void the_power_counters_are_masked(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(has(scene, "linux.maskedPaths", "/sys/devices/virtual/powercap"));
}

static void a_user_namespace_changes_neither_cgroup_nor_limits(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    scene->sandbox.has_user_namespace = true;
    scene->config.user_namespace = "/pod/user";
    scene->container.memory_max = 1 << 20;
    assert_int_equal(write_config(scene), ERR_OK);
    assert_non_null(doc_lookup(&scene->doc, "linux.uidMappings"));
    assert_true(is_at(scene, "linux.cgroupsPath", "/a/b"));
    assert_int_equal(doc_lookup(&scene->doc, "linux.resources.memory.limit")->integer, 1 << 20);
}

static void a_tmpfs_hides_the_dev_directory_of_the_image(void **cmocka_state)
{
    struct scene *scene = *cmocka_state;

    assert_int_equal(write_config(scene), ERR_OK);
    assert_true(is_at(scene, "mounts.1.destination", "/dev"));
    assert_true(is_at(scene, "mounts.1.type", "tmpfs"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_tmpfs_hides_the_dev_directory_of_the_image),
        TEST(a_user_namespace_changes_neither_cgroup_nor_limits),
        TEST(the_power_counters_are_masked),
        TEST(no_capability_is_inheritable_or_ambient),
        TEST(the_primary_group_is_also_a_supplementary_group),
        TEST(the_apparmor_profile_is_passed_on),
        TEST(commands_and_arguments_go_together),
        TEST(words_that_are_no_text_are_mended),
        TEST(the_containers_variables_win),
        TEST(capabilities_are_added_and_dropped),
        TEST(mounts_come_from_the_top_down),
        TEST(a_device_is_allowed_as_it_was_given),
        TEST(limits_and_namespaces_are_told),
        TEST(the_systems_list_of_calls_is_for_who_asks),
        TEST(the_security_context_chooses_the_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
