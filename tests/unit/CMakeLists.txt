# SPDX-License-Identifier: Apache-2.0
# <folder>/<stem>_test.c becomes the test <folder>/<stem>. The files of a folder are linked into one
# program, which runs one file per process: a link takes longer than compiling a test. A release
# build has one program per module.

# Tests whose code runs on more than one thread: ./check runs them under TSan as well.
string(JOIN "|" threaded "^base/(beacon|env$|env_[^c]|trace|queue|run)"
    "^log/(archive|journal|store|storage|run|recent)" "^server/(ahead|reactor_host)$"
    "^agent/runtime/runtime_oci$" "^agent/dns/node_resolver$"
    "^agent/stream/(output_reader|output_keeper|output_session|forward_session)$"
    "^controllers/crew_job$")
# Tests that start real servers or containers.
string(JOIN "|" end_to_end "^cli/([a-z]+/)?(.*_command|admin_api|console.*|data_log|main)$"
    "^cli/setup/(join_wait|node_rejoin)$"
    "^(cli/recovery/point_restore|cli/recovery/restore_redactions|server/backup/backup_shipper)$"
    "^agent/runtime/(runtime_oci|engine_linux_container|engine_linux_records)$")
# Tests that the quick ./check leaves out: two need further packages, and the others are the slowest.
string(JOIN "|" full_only "/(apparmor_linux|local_device_linux)$"
    "^log/(replica_image|replica_change_interrupted|archive_lmdb_bundle)$"
    "/(crew_evaluation|cel_regex|snapshot_writer)$")
# Tests outside schema/ that count comparisons with tests/support/work.h.
set(counting "_growth$")
# Tests with a program of their own: they need other link options, use /proc/self/exe, or replace a
# function.
string(JOIN "|" separate ${counting} "/(unpack_linux|dns_holder_linux|up_host_linux)$"
    "^agent/confinement/child(_service)?_linux$"
    "^(security/jwt_faults|agent/network/conntrack_linux|agent/volumes/volume_disk_linux_race)$"
    "^(agent/runtime/watch_linux|agent/shutdown/node_shutdown|base/compression|log/desk)$"
    "^agent/network/bridge_linux_port$" "^history/rollback/check/rollback_check_rules$"
    "^server/(history/(log_indexer|snapshot_writer)_host|repair/backup_rebuilder)$")
# The functions that such a test replaces with WRAP().
set(wraps_agent/network/bridge_linux_port rtnetlink_set_filter)
set(wraps_api/history/exchange_rollback_growth rollback_plan rollback_plan_id secret_open)
set(wraps_controllers/roster_growth
    object_map_get object_map_next object_doc_of reactor_touch reconcile_run)
set(wraps_history/rollback/check/rollback_check_rules rollback_claim_lost_volume
    rollback_claim_plan_newer rollback_claim_plan_templates rollback_claim_rescue
    rollback_claim_restore rollback_claim_undelete rollback_definitions_review
    rollback_exclude_fields rollback_exclusion rollback_filter_skips rollback_find_stale_pods
    rollback_job_keep_generated rollback_job_undelete rollback_keeps_find rollback_node_restore
    rollback_releases_review rollback_replicas_keep rollback_replicas_limit
    rollback_service_keep_assigned rollback_service_reallocate rollback_stuck_pods_find
    rollback_stuck_pods_find_remaining rollback_swap_choose rollback_token_review
    rollback_volume_restore rollback_volume_undelete)
set(wraps_log/desk hello_encode)
set(wraps_server/history/log_indexer_host past_host_submit log_indexer_draft log_indexer_store)
set(wraps_server/history/snapshot_writer_host
    past_host_tick snapshot_redactor_draft snapshot_writer_fill)
set(wraps_server/repair/backup_rebuilder backup_shipper_timeline replica_is_alone
    scrubber_check_snapshot server_events_add snapshot_store_first snapshot_writer_host_is_redacted)
# Randomized tests that have passed with many seeds, and take the commit's. The others take it only
# under ./check --long.
string(JOIN "|" any_seed "^base/(heap|doc_json_property)$" "^state/(state|image|index|occupancy)$"
    "^log/(inflight|store_tail|journal|recent|link_sim|columns/entry_columns)$"
    "/(query_why|node_cache|log_outcome|rolling)$")

set(tests_dir ${PROJECT_SOURCE_DIR}/tests)
include_directories(${tests_dir})
add_compile_definitions(TESTS_DIR="${tests_dir}" RECKON="${PROJECT_BINARY_DIR}/reckon")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

add_library(unit_main STATIC ../support/unit/unit_main.c)
target_link_libraries(unit_main PUBLIC ${CMOCKA_LIBRARY})
add_custom_target(unit_tests)

# Add the program `target`, with the libraries that the test `name` needs.
function(unit_program target name)
    add_library(${target}_objects OBJECT)
    reckon_drop_unused_paths(${target}_objects)
    if(is_debug)
        target_compile_options(${target}_objects PRIVATE -include support/unit/unit_file.h)
        # Test cases run once: optimizing them takes longer than it saves.
        target_compile_options(${target}_objects PRIVATE -O0)
        add_executable(${target})
    else()
        # Only the quick ./check builds these.
        reckon_unoptimized(${target}_objects)
        set_target_properties(${target}_objects PROPERTIES EXCLUDE_FROM_ALL ON)
        add_executable(${target} EXCLUDE_FROM_ALL)
        if(RECKON_QUICK AND NOT name MATCHES ${separate})
            reckon_precompile(${target}_objects)
        endif()
    endif()
    target_link_libraries(${target} PRIVATE ${target}_objects unit_main)
    add_dependencies(unit_tests ${target})
    if(NOT name MATCHES ${separate})
        add_custom_command(TARGET ${target} PRE_LINK COMMAND ${tests_dir}/support/unit/check_symbols
            ${CMAKE_NM} "$<FILTER:$<TARGET_OBJECTS:${target}_objects>,EXCLUDE,gch$>"
            COMMAND_EXPAND_LISTS)
    endif()

    set(libraries test_support)
    if(name MATCHES "^(cel|crd)/")
        set(libraries ${CMAKE_MATCH_1})
    elseif(name MATCHES "^(log|server)/")
        list(APPEND libraries sim)
    elseif(name MATCHES "^bench/")
        list(APPEND libraries bench_support)
    elseif(name STREQUAL "agent/images/unpack_linux")
        # This test also writes archives, so it uses the shared libarchive for reading as well.
        list(PREPEND libraries ${ARCHIVE_LINK_LIBRARIES})
    endif()
    target_link_libraries(${target}_objects PUBLIC ${libraries} ${CMOCKA_LIBRARY})
    if(name MATCHES "^schema/|${counting}")
        target_link_options(${target} PRIVATE -Wl,--wrap=memcmp -Wl,--undefined=__wrap_memcmp)
    endif()
    foreach(wrapped IN LISTS wraps_${name})
        target_link_options(${target} PRIVATE -Wl,--wrap=${wrapped})
    endforeach()
    if(name MATCHES "^(cli|server)/" AND NOT RECKON_SANITIZE STREQUAL "thread")
        add_dependencies(${target} reckon) # Some of these tests start it, but no threaded one.
    endif()
endfunction()

file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.c)
foreach(source ${sources})
    string(REGEX REPLACE "_test\\.c$" "" name ${source})
    if(RECKON_SANITIZE STREQUAL "thread" AND NOT name MATCHES ${threaded})
        continue()
    endif()
    cmake_path(GET name FILENAME stem)
    cmake_path(GET name PARENT_PATH group)
    if(name MATCHES ${separate})
        set(group ${name}_alone)
    elseif(NOT is_debug)
        string(REGEX REPLACE "/.*" "" group ${group})
    endif()
    string(REPLACE "/" "_" target unit_${group})
    if(NOT TARGET ${target})
        unit_program(${target} ${name})
    endif()
    target_sources(${target}_objects PRIVATE ${source})
    if(NOT is_debug)
        # In this form, the header follows the precompiled one and is not part of it.
        set_property(SOURCE ${source} PROPERTY COMPILE_OPTIONS -Wp,-include,support/unit/unit_file.h)
    endif()
    set(command ${target})
    if(NOT name MATCHES ${separate})
        set_property(SOURCE ${source} PROPERTY COMPILE_DEFINITIONS UNIT_FILE="${stem}")
        list(APPEND command ${stem})
    endif()

    set(seed ${fixed_seed_unless_long})
    if(name MATCHES ${any_seed})
        set(seed "")
    endif()
    add_test(NAME ${name} COMMAND ${command})
    set_tests_properties(${name} PROPERTIES LABELS "unit;quick" ${computes} ${seed}
        ENVIRONMENT "${sanitizer_environment}" SKIP_RETURN_CODE 77)
    if(name MATCHES ${end_to_end})
        set_tests_properties(${name} PROPERTIES LABELS "unit;e2e" ${waits})
    elseif(name MATCHES "${full_only}|${counting}")
        # Without ASan, keys are compared inline, which tests/support/work.h cannot count.
        set_tests_properties(${name} PROPERTIES LABELS unit)
    endif()
    if(RECKON_CHECK AND name MATCHES ${threaded})
        add_test(NAME tsan/${name} COMMAND ${PROJECT_SOURCE_DIR}/build/tsan/tests/${command})
        set_tests_properties(tsan/${name} PROPERTIES LABELS tsan ${computes} ${seed}
            ENVIRONMENT "${sanitizer_environment}")
    endif()
endforeach()
