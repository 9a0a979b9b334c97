//! Lets the clerks (client stubs) of the key/value labs run as separate OS processes.

use std::sync::Arc;

use labrpc::Service;

use crate::unstable::processes::{Portable, Process, is_early_clerk};
use crate::versioned::KvError;
use crate::{kv, versioned};

impl Portable for Box<dyn kv::Clerk> {
    fn gets_process() -> bool {
        is_early_clerk()
    }

    fn serve(self) -> Vec<Service> {
        let get = Arc::<dyn kv::Clerk>::from(self);
        let (put, append) = (Arc::clone(&get), Arc::clone(&get));
        let service = Service::new("tester::Clerk")
            .method("Get", move |key: String| get.get(&key))
            .method("Put", move |(key, value): (String, String)| put.put(&key, &value))
            .method("Append", move |(key, value): (String, String)| append.append(&key, &value));
        vec![service]
    }

    fn stand_in(process: Process) -> Self {
        Box::new(process)
    }
}

impl kv::Clerk for Process {
    fn get(&self, key: &str) -> String {
        self.demand("tester::Clerk.Get", &key)
    }

    fn put(&self, key: &str, value: &str) {
        self.demand::<_, ()>("tester::Clerk.Put", &(key, value));
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        self.demand("tester::Clerk.Append", &(key, value))
    }
}

impl kv::Clerk for Box<dyn kv::Clerk> {
    fn get(&self, key: &str) -> String {
        (**self).get(key)
    }

    fn put(&self, key: &str, value: &str) {
        (**self).put(key, value);
    }

    fn append(&self, key: &str, value: &str) -> Option<String> {
        (**self).append(key, value)
    }
}

impl Portable for Box<dyn versioned::Clerk> {
    fn gets_process() -> bool {
        is_early_clerk()
    }

    fn serve(self) -> Vec<Service> {
        let get = Arc::<dyn versioned::Clerk>::from(self);
        let put = Arc::clone(&get);
        let put =
            move |(key, value, version): (String, String, u64)| put.put(&key, &value, version);
        let service = Service::new("tester::Clerk").method("Get", move |key: String| get.get(&key));
        vec![service.method("Put", put)]
    }

    fn stand_in(process: Process) -> Self {
        Box::new(process)
    }
}

impl versioned::Clerk for Process {
    fn get(&self, key: &str) -> Result<(String, u64), KvError> {
        self.demand("tester::Clerk.Get", &key)
    }

    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), KvError> {
        self.demand("tester::Clerk.Put", &(key, value, version))
    }
}

impl versioned::Clerk for Box<dyn versioned::Clerk> {
    fn get(&self, key: &str) -> Result<(String, u64), KvError> {
        (**self).get(key)
    }

    fn put(&self, key: &str, value: &str, version: u64) -> Result<(), KvError> {
        (**self).put(key, value, version)
    }
}
