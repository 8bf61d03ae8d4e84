# The install rules of the programs. apps/CMakeLists.txt includes this file after it has defined them.

weir_install_program(weir programs)
foreach(sample averages chat_sessions console_demo nexmark orders word_count)
  weir_install_program(${sample} examples EXCLUDE_FROM_ALL)
endforeach()

# The tool prints its own completion scripts, and the help that becomes its man page.
if(NOT CMAKE_CROSSCOMPILING)
  foreach(shell bash zsh)
    add_custom_command(TARGET weir POST_BUILD COMMAND weir completion ${shell} > weir.${shell} BYPRODUCTS weir.${shell})
  endforeach()
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
          RENAME weir COMPONENT programs)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions
          RENAME _weir COMPONENT programs)

  set(man_page_generator ${PROJECT_SOURCE_DIR}/scripts/generate_man_page.py)
  add_custom_command(OUTPUT weir.1 DEPENDS weir ${man_page_generator} VERBATIM
    COMMAND ${WEIR_PYTHON} ${man_page_generator} $<TARGET_FILE:weir> weir.1)
  add_custom_target(weir_man_page ALL DEPENDS weir.1)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT programs)
endif()
