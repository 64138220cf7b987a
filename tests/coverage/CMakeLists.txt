# SPDX-License-Identifier: Apache-2.0
# Asks the same questions of logs that have lost history, and of a complete copy. Exit code 77: no
# root, or no browser.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread" OR NOT TARGET reckon)
    return()
endif()

add_executable(cut_log cut_log.c)
target_link_libraries(cut_log PRIVATE test_support)
add_library(clock_shift MODULE clock_shift.c)
target_compile_options(clock_shift PRIVATE -fno-sanitize=all)
target_link_options(clock_shift PRIVATE -fno-sanitize=all)

function(coverage_test name)
    add_test(NAME coverage/${name} COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/compare_test.py $<TARGET_FILE:reckon> $<TARGET_FILE:cut_log>
        $<TARGET_FILE:clock_shift> ${ARGN})
    set_tests_properties(coverage/${name} PROPERTIES LABELS history-e2e ${cluster_load}
        SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
endfunction()

coverage_test(compare --seed 4)
if(RECKON_LONG)
    foreach(seed 1 2 3 5 6 7)
        coverage_test(seed-${seed} --seed ${seed} --rounds 2)
    endforeach()
endif()
