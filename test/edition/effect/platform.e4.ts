import { transportError } from "../../../src/edition/HttpErrors.js"

export * from "effect/http"

export const HttpClientError = {
  RequestError: function({ cause, request }) {
    return transportError(request, cause)
  }
}
