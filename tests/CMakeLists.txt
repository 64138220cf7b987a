# SPDX-License-Identifier: Apache-2.0
find_library(CMOCKA_LIBRARY cmocka)

# Scripts import from the package `tests`.
set(Python3_EXECUTABLE ${PROJECT_SOURCE_DIR}/tools/python)

# How ./check schedules a test (docs/internals/testing.md). A higher COST starts earlier. The
# timeouts only end a test that hangs.
set(test_timeout 900)
set(computes TIMEOUT ${test_timeout} RESOURCE_GROUPS cores:1)
set(cluster_load ${computes} COST -2)
set(waits TIMEOUT ${test_timeout} RESOURCE_GROUPS waits:1 COST 100)

set(RECKON_SEEDS 15 CACHE STRING "How many seeds each simulation test runs, at most 50")
option(RECKON_LONG "Also run the slow cases of tests/e2e/limits, and the full static analysis" OFF)
# These properties hide the seed that ./check exports, so that a test uses its own.
set(fixed_seed ENVIRONMENT_MODIFICATION RECKON_SEED=unset:)
set(fixed_seed_unless_long ${fixed_seed})
set(length "")
if(RECKON_LONG)
    set(fixed_seed_unless_long "")
    set(length --long)
endif()

set(sanitizer_environment "ASAN_OPTIONS=strict_string_checks=1:detect_stack_use_after_return=1"
    "UBSAN_OPTIONS=print_stacktrace=1" "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1")

file(GLOB support_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/support/*.c
    ${CMAKE_CURRENT_SOURCE_DIR}/support/confinement/*.c
    ${CMAKE_CURRENT_SOURCE_DIR}/support/fuzzing/*.c)
if(support_sources)
    add_library(test_support STATIC ${support_sources})
    if(NOT RECKON_SANITIZE STREQUAL "thread") # No threaded test needs the command line.
        target_link_libraries(test_support PUBLIC cli)
    endif()
    target_link_libraries(test_support PUBLIC server agent history api log state security schema
        base)
    target_include_directories(test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
    target_compile_definitions(test_support PRIVATE
        WIRE_TESTS_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
    reckon_drop_unused_paths(test_support)
    if(RECKON_QUICK)
        reckon_unoptimized(test_support)
    endif()
    if(RECKON_SANITIZE STREQUAL "thread" AND RECKON_OPTIMIZE)
        # These compare every byte of every entry.
        set_source_files_properties(support/store_rig.c support/archive_rig.c
            PROPERTIES COMPILE_OPTIONS -O1)
    endif()
    # tests/support/alloc_fault.h fails the n-th allocation.
    target_link_options(test_support INTERFACE
        -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc -Wl,--undefined=__wrap_malloc)
else()
    add_library(test_support INTERFACE)
endif()

if(CMOCKA_LIBRARY AND NOT RECKON_FUZZ)
    add_subdirectory(unit)
endif()

# tests/fuzz/<stem>_fuzz.c is a libFuzzer target; its corpus lies in tests/fuzz/corpus/<stem>.
file(GLOB fuzz_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/fuzz
    ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/*_fuzz.c)
set(RECKON_FUZZ_SECONDS 0 CACHE STRING "How long ./check runs each fuzz target; 0: a fixed count")
math(EXPR fuzz_timeout "${RECKON_FUZZ_SECONDS} + ${test_timeout}")
foreach(source ${fuzz_sources})
    string(REGEX REPLACE "_fuzz\\.c$" "" stem ${source})
    if(RECKON_FUZZ)
        add_executable(${stem}_fuzz fuzz/${source})
        target_include_directories(${stem}_fuzz PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
        if(stem MATCHES "^cel")
            target_link_libraries(${stem}_fuzz PRIVATE cel)
        elseif(stem MATCHES "^(crd|json_path)")
            target_link_libraries(${stem}_fuzz PRIVATE crd)
        else()
            target_link_libraries(${stem}_fuzz PRIVATE test_support cli server history api log state
                security schema base ${CMOCKA_LIBRARY})
        endif()
        target_link_options(${stem}_fuzz PRIVATE -fsanitize=fuzzer)
        if(stem STREQUAL "node_server")
            target_link_options(${stem}_fuzz PRIVATE -Wl,--wrap=pod_dial)
        endif()
    endif()
    if(RECKON_CHECK)
        add_test(NAME fuzz/${stem} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/run
            ${PROJECT_SOURCE_DIR}/build/clang/tests/${stem}_fuzz ${RECKON_FUZZ_SECONDS})
        set_tests_properties(fuzz/${stem} PROPERTIES LABELS fuzz ${computes} TIMEOUT ${fuzz_timeout}
            COST -3 ENVIRONMENT "${sanitizer_environment}" SKIP_RETURN_CODE 77)
    endif()
endforeach()

# The other test suites have their own CMakeLists.txt.
foreach(part tidy lint raft sim power nemesis e2e history aged coverage rollback releases docs twin
        programs kubeadm vm)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
        add_subdirectory(${part})
    endif()
endforeach()

# The seeds with which ./check --search has found a fault.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS failed_seeds.txt)
if(RECKON_CHECK)
    file(STRINGS failed_seeds.txt lines REGEX "^[^#]" ENCODING UTF-8)
    foreach(line ${lines})
        separate_arguments(words UNIX_COMMAND "${line}")
        list(POP_FRONT words name)
        list(TRANSFORM words PREPEND ${PROJECT_SOURCE_DIR}/ REGEX "^(build|tests|tools)/")
        add_test(NAME ${name} COMMAND ${words})
        set_tests_properties(${name} PROPERTIES LABELS "seed;asan" ${cluster_load} TIMEOUT 3600
            SKIP_RETURN_CODE 77 ENVIRONMENT "${sanitizer_environment}")
    endforeach()
endif()

# Instruction counts do not depend on the machine's load, so a regression can fail a test.
if(RECKON_CHECK)
    add_test(NAME bench/instructions COMMAND ${Python3_EXECUTABLE} -B
        ${PROJECT_SOURCE_DIR}/bench/instructions/instructions.py
        --reckon ${PROJECT_SOURCE_DIR}/build/release/reckon)
    set_tests_properties(bench/instructions PROPERTIES LABELS bench ${cluster_load}
        SKIP_RETURN_CODE 77)
    add_test(NAME release/hardening COMMAND ${Python3_EXECUTABLE} -B
        ${CMAKE_CURRENT_SOURCE_DIR}/release/hardening_test.py
        ${PROJECT_SOURCE_DIR}/build/release/reckon)
    set_tests_properties(release/hardening PROPERTIES LABELS release ${computes}
        SKIP_RETURN_CODE 77)
endif()

# Check that docs/reference/api-resources.md matches the schema tables.
file(GLOB schema_tables CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/schema/groups/*/*.def)
add_test(NAME schema/kinds-page COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tools/schema_tables.py --check ${PROJECT_SOURCE_DIR}/docs/reference/api-resources.md
    ${schema_tables})
set_tests_properties(schema/kinds-page PROPERTIES LABELS unit)

# Field descriptions state the defaults and constraints of the tables.
add_test(NAME schema/constraints COMMAND ${Python3_EXECUTABLE} -B
    ${PROJECT_SOURCE_DIR}/tests/tools/schema_constraints_test.py)
set_tests_properties(schema/constraints PROPERTIES LABELS unit)

add_test(NAME schema/field-types COMMAND ${Python3_EXECUTABLE} -B
    ${PROJECT_SOURCE_DIR}/tests/tools/schema_fields_test.py ${CMAKE_C_COMPILER}
    -I${PROJECT_SOURCE_DIR}/src -I${PROJECT_BINARY_DIR}/generated)
set_tests_properties(schema/field-types PROPERTIES LABELS unit)

add_test(NAME tools/host COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/host_test.py)
set_tests_properties(tools/host PROPERTIES SKIP_RETURN_CODE 77 ${computes})

add_test(NAME tools/harness COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/harness_test.py)
set_tests_properties(tools/harness PROPERTIES ${computes})

add_test(NAME tools/mutation COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/mutation_test.py ${CMAKE_C_COMPILER})
set_tests_properties(tools/mutation PROPERTIES SKIP_RETURN_CODE 77 ${computes})

# ./check compiles these programs itself, before any preset is configured.
add_executable(check_reference ${PROJECT_SOURCE_DIR}/tools/check/reference.c)
add_executable(check_measure ${PROJECT_SOURCE_DIR}/tools/check/measure.c)
add_test(NAME tools/measure COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/measure_test.py $<TARGET_FILE:check_measure>)
add_test(NAME tools/check COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/check_test.py)
add_test(NAME tools/public-data COMMAND ${Python3_EXECUTABLE}
    ${PROJECT_SOURCE_DIR}/tests/tools/public_data_test.py)
set_tests_properties(tools/measure tools/check tools/public-data PROPERTIES ${computes})

# The tiers divide the tests of ./check --full. Those that --long adds are in none.
if(RECKON_CHECK AND NOT RECKON_LONG)
    add_test(NAME tools/tiers COMMAND ${Python3_EXECUTABLE} -B
        ${PROJECT_SOURCE_DIR}/tools/check/tiers.py ${PROJECT_SOURCE_DIR}/build verify)
    set_tests_properties(tools/tiers PROPERTIES ${computes})
endif()

add_test(NAME bench/release-cases COMMAND ${Python3_EXECUTABLE} -B
    ${PROJECT_SOURCE_DIR}/tests/tools/release_cases_test.py)
set_tests_properties(bench/release-cases PROPERTIES LABELS unit)

add_test(NAME schema/releases COMMAND ${Python3_EXECUTABLE} -B
    ${PROJECT_SOURCE_DIR}/tests/tools/schema_releases_test.py)
set_tests_properties(schema/releases PROPERTIES LABELS unit
    ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tools)
