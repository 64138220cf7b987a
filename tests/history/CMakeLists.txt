# SPDX-License-Identifier: Apache-2.0
# Checks the history guarantees against records that the tests keep independently. ./check runs a
# subset, and tests/history/run the full size.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

add_executable(past_run past_run.c)
target_link_libraries(past_run PRIVATE test_support)
add_test(NAME history-e2e/past COMMAND past_run)
set_tests_properties(history-e2e/past PROPERTIES LABELS "history-e2e;randomized" ${computes}
    ${fixed_seed_unless_long} ENVIRONMENT "${sanitizer_environment}")

# For wrong_lines.py.
add_executable(retry_run retry_run.c)
target_link_libraries(retry_run PRIVATE test_support)

foreach(name aged changes commands compressed hunks informers kinds merge openapi witness redaction
        slow_queries tenants)
    add_test(NAME history-e2e/${name}
        COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py
            $<TARGET_FILE:reckon>)
    set_tests_properties(history-e2e/${name} PROPERTIES LABELS history-e2e ${waits}
        ENVIRONMENT "${sanitizer_environment}")
endforeach()
if(NOT RECKON_LONG)
    set_tests_properties(history-e2e/hunks PROPERTIES ${fixed_seed})
endif()
# Its limit on the number of ambiguous merges is statistical.
set_tests_properties(history-e2e/merge PROPERTIES ${fixed_seed})
