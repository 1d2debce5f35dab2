/** Keeps the answer of a route current, with one request at a time. */
import { useEffect, useState } from "preact/hooks"
import type { Input, Name, Output } from "../../contract/actors/api.js"
import { messageOf } from "./api.js"
import { type Inspector, useInspector } from "./context.js"

/** After a failure, `value` is the last answer to the same query. */
export interface Reading<A> {
  readonly value?: A
  readonly error?: string
}

export const usePolling = <K extends Name>(
  { api, changes }: Pick<Inspector, "api" | "changes">,
  route: K,
  query: Input<K>,
  pauseMillis: number
): Reading<Output<K>> => {
  const subject = JSON.stringify([route, query])
  const [reading, setReading] = useState<Reading<Output<K>> & { readonly subject?: string }>({})
  useEffect(() => {
    const ended = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const read = async () => {
      const next = await api.read(route, query, ended.signal)
        .then((value) => ({ value }), (error: unknown) => ({ error: messageOf(error) }))
      if (ended.signal.aborted) return
      setReading((last) => ({ ..."error" in next && last.subject === subject ? last : {}, ...next, subject }))
      timer = setTimeout(whenVisible, pauseMillis)
    }
    // a forgotten tab puts no load on the store
    const whenVisible = () =>
      document.hidden
        ? document.addEventListener("visibilitychange", read, { once: true, signal: ended.signal })
        : read()
    void read()
    return () => {
      ended.abort()
      clearTimeout(timer)
    }
  }, [api, changes, subject])
  return reading.subject === subject ? reading : {}
}

export const useReading = <K extends Name>(route: K, query: Input<K>, pauseMillis = 5_000) =>
  usePolling(useInspector(), route, query, pauseMillis)
