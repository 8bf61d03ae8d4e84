# The tools and libraries that scripts/demo and scripts/test need, from conda-forge. It takes neither apt nor root:
#
#   conda env create --file environment.yml && conda activate weir
#
# mamba and micromamba accept the same commands. scripts/conda tests Weir with the newest versions.
name: weir
channels:
  - conda-forge
  - nodefaults
dependencies:
  # Tools. Activating gxx_linux-64 sets CXX; on Arm, replace it with gxx_linux-aarch64.
  - gxx_linux-64 >=16
  - gxx
  - binutils
  - sysroot_linux-64 >=2.28
  - ccache
  - cmake >=4.4
  - mold
  - ninja
  - pkg-config
  - python >=3.15
  # Libraries
  - bzip2
  - cli11
  - expat
  - fmt >=9
  - isa-l
  - libboost-devel >=1.81
  - libcurl >=7.87
  - libiconv
  - liblzma-devel
  - libparquet >=25
  - libpq
  - libprotobuf
  - librdkafka >=2.0.2
  - libutf8proc
  - lz4-c
  - nlohmann_json >=3.11
  - openssl >=3
  - pcre2
  - re2
  - rocksdb
  - simdjson
  - snappy
  - tbb-devel
  - tzdata
  - xxhash
  - zlib
  - zstd
  # Tests. scripts/setup installs their Python packages with pip.
  - file
  - git
  - gmock
  - gtest
