#pragma once

#include "log/client/kafka/client.h"

namespace weir::log::kafka {

// Creates the first client of a backend and waits until a broker responds.
//
// A broker that is cut off from its cluster still responds to clients, with outdated metadata. So a
// second bootstrap server, if there is one, is asked whether the first still belongs to the cluster,
// and the context's clients then avoid the bootstrap servers that do not.
Result<std::unique_ptr<Client>> connect_first_client(const std::shared_ptr<ClientContext>& context,
                                                     const ClientSpec& spec);

}  // namespace weir::log::kafka
