/**
 * The part of etcd's gRPC API that a shared log uses, for `@grpc/proto-loader`. Names and numbers of fields are those of
 * etcd's `rpc.proto` and `kv.proto`. Other fields of an answer are skipped.
 *
 * @internal
 */
import type { Method } from "./messages.js"

const message = (fields: { readonly [name: string]: readonly [id: number, type: string, rule?: "repeated"] }) => ({
  fields: Object.fromEntries(
    Object.entries(fields).map(([name, [id, type, rule]]) => [name, { id, type, ...(rule && { rule }) }])
  )
})

const unary = (name: string) => ({ requestType: `${name}Request`, responseType: `${name}Response`, comment: "" })
const streaming = (name: string) => ({ ...unary(name), requestStream: true, responseStream: true })

const etcdserverpb = {
  KV: { methods: { Txn: unary("Txn") } },
  Watch: { methods: { Watch: streaming("Watch") } },
  Lease: {
    methods: {
      LeaseGrant: unary("LeaseGrant"),
      LeaseRevoke: unary("LeaseRevoke"),
      LeaseKeepAlive: streaming("LeaseKeepAlive")
    }
  },
  Maintenance: { methods: { Status: unary("Status") } },
  Auth: { methods: { Authenticate: unary("Authenticate") } },

  Header: message({ member_id: [2, "uint64"], revision: [3, "int64"], raft_term: [4, "uint64"] }),
  KeyValue: message({ key: [1, "bytes"], create_revision: [2, "int64"], value: [5, "bytes"], lease: [6, "int64"] }),

  CompareTarget: { values: { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3 } },
  Compare: message({
    target: [2, "CompareTarget"],
    key: [3, "bytes"],
    create_revision: [5, "int64"],
    value: [7, "bytes"],
    range_end: [64, "bytes"]
  }),
  RangeRequest: message({
    key: [1, "bytes"],
    range_end: [2, "bytes"],
    limit: [3, "int64"],
    keys_only: [8, "bool"],
    count_only: [9, "bool"]
  }),
  RangeResponse: message({ kvs: [2, "KeyValue", "repeated"], more: [3, "bool"], count: [4, "int64"] }),
  PutRequest: message({ key: [1, "bytes"], value: [2, "bytes"], lease: [3, "int64"] }),
  KeyRange: message({ key: [1, "bytes"], range_end: [2, "bytes"] }),
  RequestOp: message({
    request_range: [1, "RangeRequest"],
    request_put: [2, "PutRequest"],
    request_delete_range: [3, "KeyRange"]
  }),
  ResponseOp: message({ response_range: [1, "RangeResponse"] }),
  TxnRequest: message({
    compare: [1, "Compare", "repeated"],
    success: [2, "RequestOp", "repeated"],
    failure: [3, "RequestOp", "repeated"]
  }),
  TxnResponse: message({ header: [1, "Header"], succeeded: [2, "bool"], responses: [3, "ResponseOp", "repeated"] }),

  Event: message({ kv: [2, "KeyValue"] }),
  WatchRequest: message({ create_request: [1, "KeyRange"] }),
  WatchResponse: message({ canceled: [4, "bool"], events: [11, "Event", "repeated"] }),

  LeaseGrantRequest: message({ TTL: [1, "int64"] }),
  LeaseGrantResponse: message({ ID: [2, "int64"] }),
  LeaseRevokeRequest: message({ ID: [1, "int64"] }),
  LeaseRevokeResponse: message({}),
  LeaseKeepAliveRequest: message({ ID: [1, "int64"] }),
  LeaseKeepAliveResponse: message({ TTL: [3, "int64"] }),

  StatusRequest: message({}),
  StatusResponse: message({ header: [1, "Header"], version: [2, "string"], leader: [4, "uint64"] }),
  AuthenticateRequest: message({ name: [1, "string"], password: [2, "string"] }),
  AuthenticateResponse: message({ token: [2, "string"] })
}

export const protocol = { nested: { etcdserverpb: { nested: etcdserverpb } } }

/** The service and the name of each method. */
export const routes: Record<Method, readonly [service: keyof typeof etcdserverpb, name: string]> = {
  version: ["Maintenance", "Status"],
  status: ["Maintenance", "Status"],
  authenticate: ["Auth", "Authenticate"],
  txn: ["KV", "Txn"],
  grant: ["Lease", "LeaseGrant"],
  keepAlive: ["Lease", "LeaseKeepAlive"],
  revoke: ["Lease", "LeaseRevoke"],
  watch: ["Watch", "Watch"]
}
