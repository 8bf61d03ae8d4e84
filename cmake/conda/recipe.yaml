# The conda package weir: the command, Parquet support, the headers and the libraries. scripts/conda-package builds it.
context:
  version: 0.8.0

package:
  name: weir
  version: ${{ version }}

source:
  path: ../..

build:
  number: 0
  script:
    - >-
      cmake -G Ninja -B build $CMAKE_ARGS -DCMAKE_BUILD_TYPE=RelWithDebInfo
      -DCMAKE_CXX_FLAGS_RELWITHDEBINFO="-O2 -DNDEBUG" -DWEIR_BUILD_TESTS=OFF -DWEIR_GROUP_FILES=32
    - cmake --build build
    - cmake --install build

requirements:
  build:
    - ${{ compiler('cxx') }}
    - ${{ stdlib('c') }}
    - cmake >=4.4
    - ninja
    - pkg-config
    - python >=3.15
  host:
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
    - librdkafka >=2.10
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
  # The host packages add their shared libraries themselves. Weir's headers include Boost, nlohmann-json and fmt.
  run:
    - ${{ pin_compatible('isa-l', upper_bound='x') }}
    - ${{ pin_compatible('libboost-devel', upper_bound='x.x') }}
    - ${{ pin_compatible('nlohmann_json', upper_bound='x.x') }}
    - tzdata

# Each test runs in a new environment, which has only the package and the test's own requirements.
tests:
  - script:
      - weir --version | grep -F ${{ version }}
      - weir topic create lines
      - echo 'to be or not to be' | weir produce lines
      - test "$(weir consume lines --from-beginning)" = 'to be or not to be'
  - requirements:
      run:
        - ${{ compiler('cxx') }}
        - ${{ stdlib('c') }}
        - cmake >=4.4
        - ninja
    files:
      recipe:
        - test/
    script:
      - cmake -G Ninja -S test -B build -DCMAKE_BUILD_TYPE=Release
      - cmake --build build
      - echo 'To be, or not to be.' | build/count_words --read - | diff - test/counts.txt
      - echo 'To be, or not to be.' | build/count_words --read - -o parquet >counts.parquet
      - test "$(head -c 4 counts.parquet)" = PAR1

about:
  summary: Ordered, stateful stream processing for C++23 with a replicated, Kafka-format log built in
  license: Apache-2.0
  license_file: LICENSE
