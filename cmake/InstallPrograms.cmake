# The install rules of the programs. apps/CMakeLists.txt includes this file after it has defined them.
file(GLOB installed_programs CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */main.cc)
list(TRANSFORM installed_programs REPLACE "/main\\.cc$" "")
install(TARGETS ${installed_programs} COMPONENT programs)

# The tool prints its own completion scripts.
if(NOT CMAKE_CROSSCOMPILING)
  foreach(shell bash zsh)
    add_custom_command(TARGET weir POST_BUILD COMMAND weir completion ${shell} > weir.${shell} BYPRODUCTS weir.${shell})
  endforeach()
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
          RENAME weir COMPONENT programs)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions
          RENAME _weir COMPONENT programs)
endif()
