export { default } from "../../95b108a/tapes/queue.ts"
