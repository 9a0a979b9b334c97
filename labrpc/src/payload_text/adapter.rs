//! A serde adapter for what serde_json's formatter cannot see: it tells `None` from `()`, and a
//! `Vec<u8>` from other lists.

use std::any::type_name;

use serde::ser::{self, Serialize, SerializeSeq, Serializer};

use super::Shared;
use crate::codec;
use crate::values::MAX_VALUE_BYTES;

type Name = &'static str;

/// Wraps a serializer or a value, and everything inside it.
pub(super) struct Adapter<'a, T>(pub(super) T, pub(super) &'a Shared<'a>);

impl<T: Serialize + ?Sized> Serialize for Adapter<'_, &T> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(Adapter(out, self.1))
    }
}

/// Forwards methods of `Serializer`, and wraps the values and serializers that pass through them.
macro_rules! forward {
    (scalars: $($method:ident($($arg:ident: $ty:ty),*))*) => {$(
        fn $method(self, $($arg: $ty),*) -> Result<S::Ok, S::Error> {
            self.0.$method($($arg),*)
        }
    )*};
    (wrappers: $($method:ident($($arg:ident: $ty:ty),*))*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $($arg: $ty,)* v: &T) -> Result<S::Ok, S::Error> {
            self.0.$method($($arg,)* &Adapter(v, self.1))
        }
    )*};
    (compounds: $($method:ident($($arg:ident: $ty:ty),*) -> $compound:ident)*) => {$(
        type $compound = Adapter<'a, S::$compound>;
        fn $method(self, $($arg: $ty),*) -> Result<Self::$compound, S::Error> {
            Ok(Adapter(self.0.$method($($arg),*)?, self.1))
        }
    )*};
}

impl<'a, S: Serializer> Serializer for Adapter<'a, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    fn serialize_none(self) -> Result<S::Ok, S::Error> {
        self.1.is_none.set(true);
        self.0.serialize_none()
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, items: I) -> Result<S::Ok, S::Error> {
        let items = items.into_iter();
        if type_name::<I::Item>() == type_name::<&u8>()
            && items.size_hint().0 <= MAX_VALUE_BYTES
            && let Some(values) = self.1.values
        {
            // Generic code can read the items only by serializing them.
            let mut bytes = Vec::new();
            for item in items {
                codec::append(&mut bytes, &item);
            }
            return match values.json(&bytes) {
                Some(_) => self.0.serialize_bytes(&bytes),
                None => self.0.collect_seq(&bytes),
            };
        }
        let mut list = self.serialize_seq(None)?;
        for item in items {
            list.serialize_element(&item)?;
        }
        SerializeSeq::end(list)
    }

    forward! { scalars:
        serialize_i8(v: i8) serialize_i16(v: i16) serialize_i32(v: i32) serialize_i64(v: i64)
        serialize_u8(v: u8) serialize_u16(v: u16) serialize_u32(v: u32) serialize_u64(v: u64)
        serialize_i128(v: i128) serialize_u128(v: u128) serialize_f32(v: f32) serialize_f64(v: f64)
        serialize_bool(v: bool) serialize_char(v: char) serialize_str(v: &str)
        serialize_bytes(v: &[u8]) serialize_unit() serialize_unit_struct(name: Name)
        serialize_unit_variant(name: Name, index: u32, variant: Name)
    }
    forward! { wrappers:
        serialize_some() serialize_newtype_struct(name: Name)
        serialize_newtype_variant(name: Name, index: u32, variant: Name)
    }
    forward! { compounds:
        serialize_seq(len: Option<usize>) -> SerializeSeq
        serialize_map(len: Option<usize>) -> SerializeMap
        serialize_tuple(len: usize) -> SerializeTuple
        serialize_struct(name: Name, len: usize) -> SerializeStruct
        serialize_tuple_struct(name: Name, len: usize) -> SerializeTupleStruct
        serialize_tuple_variant(name: Name, i: u32, v: Name, len: usize) -> SerializeTupleVariant
        serialize_struct_variant(name: Name, i: u32, v: Name, len: usize) -> SerializeStructVariant
    }
}

/// Implements the trait of a compound's serializer, and wraps each item.
macro_rules! forward_items {
    ($compound:ident: $($method:ident($($key:ident)?))*) => {
        impl<S: ser::$compound> ser::$compound for Adapter<'_, S> {
            type Ok = S::Ok;
            type Error = S::Error;
            $(fn $method<T>(&mut self, $($key: Name,)? item: &T) -> Result<(), S::Error>
            where T: Serialize + ?Sized {
                self.0.$method($($key,)? &Adapter(item, self.1))
            })*
            fn end(self) -> Result<S::Ok, S::Error> {
                self.0.end()
            }
        }
    };
}

forward_items!(SerializeSeq: serialize_element());
forward_items!(SerializeMap: serialize_key() serialize_value());
forward_items!(SerializeTuple: serialize_element());
forward_items!(SerializeStruct: serialize_field(key));
forward_items!(SerializeTupleStruct: serialize_field());
forward_items!(SerializeTupleVariant: serialize_field());
forward_items!(SerializeStructVariant: serialize_field(key));
