weir_tests(console DEPENDS weir::console weir::testing)
