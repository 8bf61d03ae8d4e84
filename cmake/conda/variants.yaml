# The package runs with glibc 2.28, the oldest that environment.yml allows.
c_stdlib: [sysroot]
c_stdlib_version: ["2.28"]
cxx_compiler: [gxx]
cxx_compiler_version: ["16"]
