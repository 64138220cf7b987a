# SPDX-License-Identifier: Apache-2.0
# Third-party programs and public manifests against real servers. Exit code 77: no micromamba.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

file(GLOB scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
foreach(script ${scripts})
    string(REGEX REPLACE "_test\\.py$" "" name ${script})
    add_test(NAME programs/${name} COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:reckon>)
    set(load ${cluster_load})
    if(name MATCHES "^(alertmanager|autoscalers|mirror|mirror_faults|oidc|prometheus|team_ui)$")
        set(load ${waits})
    endif()
    set_tests_properties(programs/${name} PROPERTIES LABELS programs ${load}
        SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
endforeach()

set_tests_properties(programs/autoscalers programs/mirror_faults PROPERTIES ${fixed_seed})

if(RECKON_LONG)
    add_test(NAME programs/mirror_faults-long COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/mirror_faults_test.py $<TARGET_FILE:reckon> 36)
    add_test(NAME programs/mirror_crds COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/mirror_crds.py $<TARGET_FILE:reckon>)
    add_test(NAME programs/autoscalers-long COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/autoscalers_test.py $<TARGET_FILE:reckon> 12)
    set_tests_properties(programs/autoscalers-long PROPERTIES TIMEOUT 1800)
    set_tests_properties(programs/autoscalers-long programs/mirror_faults-long programs/mirror_crds
        PROPERTIES
        LABELS programs ${waits} SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
    set_tests_properties(programs/mirror_faults-long PROPERTIES TIMEOUT 7200)
endif()
