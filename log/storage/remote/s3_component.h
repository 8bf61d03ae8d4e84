#pragma once

#include <weir/log/object_stores.h>

namespace weir::log {

struct S3Component {
  // `options.files` and `options.clock` are not null.
  Result<std::shared_ptr<ObjectStore>> (*open)(const std::string& url,
                                               const ObjectStoreOptions& options);
};

// Defined by weir::s3, whose link options make the linker include it. In a program without that
// library, its address is null. So weir::log needs neither libcurl nor a registration call.
extern "C" [[gnu::weak]] const S3Component* weir_s3_component();

}  // namespace weir::log
