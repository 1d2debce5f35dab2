export type { Finding } from "../Finding.js"
