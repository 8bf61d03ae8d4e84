foreach(name check_layers check_style ci_run command_lines compile_groups demo_preset
        generate_performance lint sanitized_parts test_report wrap_markdown)
  weir_add_test(NAME scripts.${name} COMMAND ${WEIR_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
