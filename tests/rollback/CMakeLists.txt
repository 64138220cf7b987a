# SPDX-License-Identifier: Apache-2.0
# Rollback and undelete against real servers. Exit code 77: no root or no micromamba.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

function(rollback_test name script)
    add_test(NAME rollback/${name} COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:reckon> ${ARGN})
    set_tests_properties(rollback/${name} PROPERTIES LABELS programs ${cluster_load}
        SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
endfunction()

rollback_test(histories histories_test.py ${length})
rollback_test(apply-to histories_test.py --apply-to reckon --rounds 1 ${length})
rollback_test(advice advice_test.py ${length})
set_tests_properties(rollback/advice PROPERTIES FIXTURES_REQUIRED release-0.10.0)
rollback_test(sequences sequences_test.py ${length})
rollback_test(containers containers_test.py ${length})
rollback_test(pull-requests pull_requests_test.py ${length})
rollback_test(generated-releases generated_releases_test.py ${length})
rollback_test(release-fixes release_fixes_test.py ${length})
if(RECKON_LONG)
    rollback_test(release-fixes-mirror release_fixes_test.py --mirror --long)
    rollback_test(apply-to-kubernetes histories_test.py --apply-to kubernetes --rounds 1)
endif()
