# SPDX-License-Identifier: Apache-2.0
# The differential test against kube-apiserver. Exit code 77: no root or no micromamba.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

add_test(NAME twin/requests COMMAND ${Python3_EXECUTABLE} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/twin_test.py $<TARGET_FILE:reckon>)
set_tests_properties(twin/requests PROPERTIES LABELS programs ${cluster_load}
    SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")

foreach(name nodes rbac)
    add_test(NAME twin/${name} COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py $<TARGET_FILE:reckon>)
    set_tests_properties(twin/${name} PROPERTIES LABELS programs ${cluster_load}
        SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
endforeach()

add_executable(move_state move_state.c)
target_link_libraries(move_state PRIVATE cli)
add_test(NAME twin/sequences COMMAND ${Python3_EXECUTABLE} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/sequences_test.py $<TARGET_FILE:reckon> $<TARGET_FILE:move_state>)
set_tests_properties(twin/sequences PROPERTIES LABELS programs ${waits} TIMEOUT 1800
    SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")

add_test(NAME twin/docs COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py)
set_tests_properties(twin/docs PROPERTIES LABELS docs ${computes})
