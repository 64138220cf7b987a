/* SPDX-License-Identifier: Apache-2.0 */
#include "support/validation_case.h"

#define VOLUME(source) "spec: {capacity: {storage: 1}, accessModes: [ReadWriteOnce], " source "}"

static void a_volume_names_the_namespace_of_its_secret(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(KIND_PERSISTENT_VOLUME,
        VOLUME("csi: {driver: d, volumeHandle: h, nodePublishSecretRef: {name: s}}"),
        "spec.csi.nodePublishSecretRef.namespace ");
}

static void an_iscsi_name_has_a_known_form(void **cmocka_state)
{
    (void)cmocka_state;
    validation_case(
        KIND_PERSISTENT_VOLUME, VOLUME("iscsi: {targetPortal: p, iqn: 'iqn.2020-01.a:b'}"), "");
    validation_case(KIND_PERSISTENT_VOLUME, VOLUME("iscsi: {targetPortal: p, iqn: iqn.2020}"),
        "spec.iscsi.iqn ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_volume_names_the_namespace_of_its_secret),
        cmocka_unit_test(an_iscsi_name_has_a_known_form),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
