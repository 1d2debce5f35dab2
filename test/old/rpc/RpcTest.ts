export * from "effect/rpc/RpcTest"
