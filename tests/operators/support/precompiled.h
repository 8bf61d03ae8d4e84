#pragma once

// What most tests of pipelines include, compiled once (cmake/Tests.cmake).
#include "tests/support/precompiled.h"

#include <weir/operators/app.h>
#include <weir/operators/lanes.h>
#include <weir/operators/processor.h>
#include <weir/operators/session.h>
#include <weir/operators/stream_builder.h>
#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/testing/memory_backend.h>

namespace weir::precompiled {

// Never called. It instantiates the operators of the most common types as part of the header.
inline void use_common_operators(StreamBuilder& builder, const TimeWindows& windows) {
  const Topic<std::string, std::string> texts{"texts"};
  const Topic<std::string, std::int64_t> numbers{"numbers"};
  builder.from(texts).to(texts);
  builder.from(numbers).to(numbers);
  builder.from(texts).group_by_key().count({"counts"}).to_stream().to(numbers);
  builder.from(texts)
      .group_by_key()
      .windowed_by(windows)
      .count({"windows"})
      .to_stream()
      .to(Topic<Windowed<std::string>, std::int64_t>{"windows"});
}

}  // namespace weir::precompiled
