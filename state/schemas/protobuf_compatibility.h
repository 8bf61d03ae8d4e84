#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <vector>

namespace weir::state {

// Why a reader with one file cannot read all messages of another, by the rules of a registry.
std::vector<std::string> protobuf_file_problems(const google::protobuf::FileDescriptor& reader,
                                                const google::protobuf::FileDescriptor& writer);

// Only the fields that have the same number in both messages but different encodings. A parser
// would silently drop or misread their values.
std::vector<std::string> protobuf_encoding_problems(const google::protobuf::Descriptor& reader,
                                                    const google::protobuf::Descriptor& writer);

// The same, and also the writer's fields that the reader does not have.
std::vector<std::string> protobuf_coverage_problems(const google::protobuf::Descriptor& reader,
                                                    const google::protobuf::Descriptor& writer);

}  // namespace weir::state
